//! A health check that asks a server with wstd.

use std::time::{SystemTime, UNIX_EPOCH};

use runner_plugin::prelude::*;
use serde::Deserialize;
use wstd::http::{Body, Client, Request};

const SECONDS_PER_YEAR: u64 = 31_556_952;

#[derive(Default, Deserialize)]
#[serde(default)]
struct Asker {
    url: String,
}

impl Plugin for Asker {}

impl HealthCheck for Asker {
    fn check(&self, _: &Cluster, newcomer: &Newcomer) -> Result<Vec<Finding>> {
        println!("printed in {}", 1970 + SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() / SECONDS_PER_YEAR);
        eprintln!("logged");
        let answer = wstd::runtime::block_on(ask(self.url.clone(), newcomer.name()));
        Ok(vec![Finding::warning("answered", answer.map_err(|error| Error::new(format!("{error:#}")))?)])
    }
}

async fn ask(url: String, node: String) -> wstd::http::Result<String> {
    let id = format!("{:?}", wasip2::random::random::get_random_bytes(16));
    let request = Request::post(url).header("Content-Type", "application/json").header("X-Request-Id", id);
    let mut response = Client::new().send(request.body(Body::from_json(&serde_json::json!({ "node": node }))?)?).await?;
    let answer: serde_json::Value = response.body_mut().json().await?;
    let city = answer["city"].as_str().unwrap_or_default();
    Ok(format!("{} {} {city}", response.status().as_u16(), response.headers()["Via"].to_str()?))
}

runner_plugin::export!(Asker: HealthCheck);
