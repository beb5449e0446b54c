//! Connections: each request is read and answered, or meets an injected fault, before the next one is read.

use std::sync::{Arc, Mutex};

use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use super::failure::{Outcome, failure};
use super::http::{Request, Wire, respond, respond_busy, respond_half};
use super::route::{Route, route, verb};
use super::{Call, InjectedFault, State, access, kinds, list, lock, patch, write};

/// Accepts connections until the future is dropped; the connections end with it.
pub(super) async fn serve(listener: TcpListener, acceptor: TlsAcceptor, state: Arc<Mutex<State>>) {
    let mut connections = JoinSet::new();
    while let Ok((tcp, _)) = listener.accept().await {
        let (acceptor, state) = (acceptor.clone(), Arc::clone(&state));
        let _ = tcp.set_nodelay(true);
        connections.spawn(async move {
            if let Ok(stream) = acceptor.accept(tcp).await {
                let _ = converse(BufReader::new(stream), &state).await;
            }
        });
    }
}

/// Answers one request after the other, until the client or a fault ends the connection.
async fn converse(mut wire: Wire, state: &Arc<Mutex<State>>) -> std::io::Result<()> {
    while let Some(request) = Request::read(&mut wire).await? {
        let fault = {
            let mut state = lock(state);
            state.calls.push(Call { method: request.method.clone(), target: request.target.clone() });
            state.fault.take(&request.method, request.path())
        };
        match fault {
            Some(InjectedFault::HangUp) => return Ok(()),
            Some(InjectedFault::Hang) => std::future::pending::<()>().await,
            Some(InjectedFault::Status(code, body)) => {
                respond(&mut wire, code, &body).await?;
                continue;
            }
            Some(InjectedFault::Busy(seconds)) => {
                respond_busy(&mut wire, seconds).await?;
                continue;
            }
            Some(InjectedFault::Endless) => {
                wire.write_all(b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n{\"items\": [").await?;
                loop {
                    wire.write_all(&[b' '; 16 << 10]).await?;
                }
            }
            Some(InjectedFault::Slow(time)) => tokio::time::sleep(time).await,
            Some(InjectedFault::SlowAfter(_) | InjectedFault::HangUpAfter | InjectedFault::HalfAnswer) | None => {}
        }
        let (code, document) = answer(&mut lock(state), &request).unwrap_or_else(|refusal| refusal);
        if let Some(InjectedFault::SlowAfter(time)) = &fault {
            tokio::time::sleep(*time).await;
        }
        match fault {
            Some(InjectedFault::HangUpAfter) => return Ok(()),
            Some(InjectedFault::HalfAnswer) => {
                return respond_half(&mut wire, code, &document.to_string()).await;
            }
            // A plain text is sent as it is, without quotation marks.
            _ => {
                let body = document.as_str().map_or_else(|| document.to_string(), str::to_owned);
                respond(&mut wire, code, &body).await?;
            }
        }
    }
    Ok(())
}

fn answer(state: &mut State, request: &Request) -> Outcome {
    let route = route(request);
    if let Ok(Route::Server(page)) = &route
        && page.is_public()
    {
        return Ok(page.answer());
    }
    let user = access::who(state, request)?;
    let place = match route? {
        Route::Server(page) => return Ok(page.answer()),
        Route::Objects(place) => place,
    };
    let not_allowed = || failure(405, "MethodNotAllowed", "the server does not allow this method on the requested resource");
    let verb = verb(request, &place).ok_or_else(not_allowed)?;
    let named = match verb {
        "list" | "deletecollection" if place.name.is_empty() => {
            super::select::Selection::of(request, place.kind)?.name().unwrap_or_default().to_owned()
        }
        _ => place.name.clone(),
    };
    access::permit(state, &user, verb, &place, &named)?;
    if place.kind == &kinds::ACCESS_REVIEW {
        let question = write::document(&request.body)?;
        return Ok(if verb == "create" { access::review(state, &user, &question) } else { not_allowed() });
    }
    match verb {
        "get" => list::get(state, &place),
        "list" => list::list(state, request, &place),
        "create" if place.kind.namespaced && place.namespace.is_empty() => Err(not_allowed()),
        "create" => write::create(state, request, &place),
        "update" => write::replace(state, request, &place),
        "patch" => patch::patch(state, request, &place),
        "delete" => write::delete(state, request, &place),
        _ => write::delete_all(state, request, &place),
    }
}
