//! A webhook that decides the same: a program that keeps running, asked over one connection that stays open. It speaks no
//! TLS and is on the same machine, so that the comparison is with webhooks at their best.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use runner_core::policy::Sample;
use serde_json::Value;

use super::{micros, question};

/// The program, and the connection to it.
pub(super) struct Webhook {
    program: Child,
    stream: BufReader<TcpStream>,
}

impl Webhook {
    /// Starts the exec hook's program as a server, and connects to it.
    pub(super) fn start(hook: &Path) -> Result<Self> {
        let mut program = Command::new(hook).arg("serve").stdout(Stdio::piped()).spawn().context("the webhook starts")?;
        let mut address = String::new();
        BufReader::new(program.stdout.take().context("its output")?).read_line(&mut address)?;
        let stream = TcpStream::connect(address.trim()).context("the webhook listens")?;
        stream.set_nodelay(true)?;
        Ok(Self { program, stream: BufReader::new(stream) })
    }

    /// Asks for a decision. Returns the time in microseconds, which includes writing the question as JSON.
    pub(super) fn ask(&mut self, window: &[Sample]) -> Result<f64> {
        let began = Instant::now();
        let body = serde_json::to_vec(&question(window))?;
        let head = format!("POST /promotion HTTP/1.1\r\nhost: localhost\r\ncontent-length: {}\r\n\r\n", body.len());
        self.stream.get_mut().write_all(&[head.as_bytes(), &body].concat())?;
        let mut length = 0;
        loop {
            let mut line = String::new();
            ensure!(self.stream.read_line(&mut line)? > 0, "the webhook closed the connection");
            match line.trim_end().split_once(": ") {
                Some(("content-length", value)) => length = value.parse()?,
                None if line.trim_end().is_empty() => break,
                _ => {}
            }
        }
        let mut answer = vec![0; length];
        self.stream.read_exact(&mut answer)?;
        let answer: Value = serde_json::from_slice(&answer)?;
        let took = micros(began);
        ensure!(answer["verdict"] == "approve", "the webhook said {answer}");
        Ok(took)
    }
}

impl Drop for Webhook {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.program.kill();
        let _ = self.program.wait();
    }
}
