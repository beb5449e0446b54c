//! Generates etcd-client's gRPC code without protoc, so that `cargo install` needs only Rust and a
//! C compiler.
//!
//! The workspace patches this crate in for `tonic-prost-build`. It has the three calls that
//! etcd-client's build script makes. `protox` parses the descriptions; prost and tonic generate the
//! code as usual.

use std::io;
use std::path::Path;

use tonic_build::{CodeGenBuilder, manual};

/// Starts with the defaults: clients and servers are generated.
pub fn configure() -> Builder {
    Builder { with_server: true }
}

/// What to generate.
#[derive(Debug)]
pub struct Builder {
    with_server: bool,
}

impl Builder {
    /// Sets whether servers are generated besides the clients.
    pub fn build_server(self, with_server: bool) -> Self {
        Self { with_server }
    }

    /// Writes one Rust file for each package into `OUT_DIR`.
    pub fn compile_protos<P: AsRef<Path>>(self, protos: &[P], includes: &[P]) -> io::Result<()> {
        let descriptors = protox::compile(protos, includes).map_err(io::Error::other)?;
        prost_build::Config::new().service_generator(Box::new(self)).compile_fds(descriptors)
    }
}

impl prost_build::ServiceGenerator for Builder {
    fn generate(&mut self, service: prost_build::Service, code: &mut String) {
        let service = Service { methods: service.methods.iter().map(describe_method).collect(), parsed: service };
        let generator = CodeGenBuilder::new();
        *code += &generator.generate_client(&service, "super").to_string();
        if self.with_server {
            *code += &generator.generate_server(&service, "super").to_string();
        }
    }
}

fn describe_method(method: &prost_build::Method) -> manual::Method {
    let mut builder = manual::Method::builder()
        .name(&method.name)
        .route_name(&method.proto_name)
        .input_type(format!("super::{}", method.input_type))
        .output_type(format!("super::{}", method.output_type))
        .codec_path("tonic_prost::ProstCodec");
    if method.client_streaming {
        builder = builder.client_streaming();
    }
    if method.server_streaming {
        builder = builder.server_streaming();
    }
    builder.build()
}

/// tonic's `manual::Service` has one name for Rust and for the wire, but etcd's `KV` is `Kv` in Rust.
struct Service {
    parsed: prost_build::Service,
    methods: Vec<manual::Method>,
}

impl tonic_build::Service for Service {
    type Comment = String;
    type Method = manual::Method;

    fn name(&self) -> &str {
        &self.parsed.name
    }

    fn package(&self) -> &str {
        &self.parsed.package
    }

    fn identifier(&self) -> &str {
        &self.parsed.proto_name
    }

    fn methods(&self) -> &[manual::Method] {
        &self.methods
    }

    fn comment(&self) -> &[String] {
        &[]
    }
}
