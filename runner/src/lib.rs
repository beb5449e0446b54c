//! Changes the members of a control plane's etcd safely. A vendor builds its own binary with [`Distribution`].

mod cli;
mod distribution;

pub use cli::main;
pub use distribution::Distribution;
