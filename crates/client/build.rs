//! Generates the module `proto` of the client: today's API, with the types of 0.11.0 unchanged.

#[path = "build/released.rs"]
mod released;

use prost_build::{Config, Service, ServiceGenerator};
use prost_types::FileDescriptorSet;
use released::Released;
use std::path::Path;

/// The messages of the private module `unfrozen`: those that can hold sparse vectors, trees or keys.
const UNFROZEN: &str = "Vectors ColumnValues RowBatch InsertRequest UpsertRequest UpdateRequest \
    DeleteRequest GetRequest GetResponse ScrollResponse ExportResponse Query Nearest Recommend \
    ChangesResponse RowChange DeletedRows EmbedRequest \
    Rerank AggregateRequest Examples SearchRequest SearchBatchRequest ExplainRequest Hits SearchResponse SearchBatchResponse";

/// The fields that are shared instead of copied.
const BYTES: [&str; 2] = [".vicinal.v1.Vectors.packed", ".vicinal.v1.MultiVectors.packed"];

/// What stays as it was released. The four answers here are `Copy` and the request is `Hash`, which their later fields are not.
const RELEASED: &str = concat!(
    include_str!("build/released.txt"),
    "message DropCollectionResponse\nmessage DropColumnResponse\n",
    "message DrainResponse\nmessage RemoveResponse\n",
    "message EmbedRequest database collection column limit cursor skip_refused timeout_ms\n"
);

fn main() -> Result<(), Box<dyn std::error::Error>> {
    // Read at run time: another checkout that shares the target directory may have compiled this.
    let root = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("../../proto");
    println!("cargo::rerun-if-changed={}", root.display());
    let files = std::fs::read_dir(root.join("vicinal/v1"))?.map(|file| file.map(|of| of.path()));
    let mut files = files.collect::<Result<Vec<_>, _>>()?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "proto"));
    files.sort();
    let mut descriptors = protox::compile(files, [&root])?;
    generate_unfrozen(descriptors.clone())?;

    let released = Released::parse(RELEASED);
    let mut config = Config::new();
    for file in &mut descriptors.file {
        for path in released.freeze(file) {
            config.type_attribute(path, "#[non_exhaustive]");
        }
    }
    let tonic = || tonic_prost_build::configure().codec_path("vicinal_api::SizedCodec");
    let clients = tonic().build_server(false).service_generator();
    let servers = tonic().build_client(false).service_generator();
    config.service_generator(Box::new(Services { clients, servers, released }));
    config.bytes(BYTES).compile_fds(descriptors)?;
    Ok(())
}

fn generate_unfrozen(descriptors: FileDescriptorSet) -> Result<(), Box<dyn std::error::Error>> {
    let mut config = Config::new();
    for file in &descriptors.file {
        let messages = file.message_type.iter().map(|of| of.name());
        for name in messages.chain(file.enum_type.iter().map(|of| of.name())) {
            if name == "CollectionSpec" {
                config.extern_path(".vicinal.v1.CollectionSpec", "vicinal_api::v1::CollectionSpec");
            } else if !UNFROZEN.split_whitespace().any(|own| own == name) {
                config.extern_path(format!(".vicinal.v1.{name}"), format!("crate::proto::{name}"));
            }
        }
    }
    let out = Path::new(&std::env::var("OUT_DIR")?).join("unfrozen");
    std::fs::create_dir_all(&out)?;
    Ok(config.out_dir(out).bytes(BYTES).compile_fds(descriptors)?)
}

/// Clients get every method. The trait of a server gets no new one, because users implement it.
struct Services {
    clients: Box<dyn ServiceGenerator>,
    servers: Box<dyn ServiceGenerator>,
    released: Released<'static>,
}

impl ServiceGenerator for Services {
    fn generate(&mut self, mut service: Service, code: &mut String) {
        self.clients.generate(service.clone(), code);
        generate_stub(&service, code);
        if let Some(methods) = self.released.members(&service.proto_name) {
            service.methods.retain(|method| methods.contains(&method.proto_name.as_str()));
            self.servers.generate(service, code);
        }
    }

    fn finalize(&mut self, code: &mut String) {
        self.clients.finalize(code);
        self.servers.finalize(code);
    }
}

/// The crate's own calls with one answer. Unlike tonic's clients, they share all code but their codecs.
fn generate_stub(service: &Service, code: &mut String) {
    let Service { name, package, proto_name, .. } = service;
    *code += &format!("pub(crate) struct {name}Stub(pub(crate) crate::link::Link);\n");
    *code += &format!("#[allow(dead_code)]\nimpl {name}Stub {{\n");
    for method in service.methods.iter().filter(|method| !method.server_streaming) {
        let prost_build::Method { name, input_type, output_type, .. } = method;
        let path = format!("/{package}.{proto_name}/{}", method.proto_name);
        *code += &format!(
            "pub(crate) fn {name}(self, request: impl tonic::IntoRequest<{input_type}>) -> crate::link::Answer<{output_type}> {{
                self.0.unary({path:?}, request.into_request())
            }}\n"
        );
    }
    *code += "}\n";
}
