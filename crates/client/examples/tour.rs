//! A small shop: declares a collection, writes rows, searches them under a filter, and drops it.
//!
//! Start `vicinal serve`, and run `cargo run -p vicinal-client --example tour`. `VICINAL_ADDRESS`
//! names another server.

use std::error::Error;
use vicinal_client::{Client, CollectionSpec, ElementType, Metric, Rows, ScalarType, VectorType};

#[expect(clippy::print_stdout, reason = "an example shows its result")]
#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let address = std::env::var("VICINAL_ADDRESS").unwrap_or_else(|_| "127.0.0.1:7878".to_owned());
    let client = Client::connect(&address).await?;
    let spec = CollectionSpec::new("tour_goods")
        .vector("vector", VectorType::new(2, ElementType::F32, Metric::Cosine)?)
        .column("name", ScalarType::String)
        .column("price", ScalarType::Int32);
    client.create(spec).await?;

    let goods = client.collection("tour_goods");
    let rows = Rows::new([1, 2, 3])
        .vectors("vector", &[1.0, 0.0, 0.0, 1.0, 0.2, 1.0])
        .column("name", vec!["steel kettle", "ski suit", "woollen gloves"])
        .column("price", vec![30, 400, 15]);
    goods.insert(rows).await?;

    let search = goods.search(&[0.0, 1.0]).k(1).filter("price < 100").columns(["name"]);
    let found = search.send().await?;
    println!("nearest below 100: {}", found.hits.rows.text("name", 0).ok_or("no row was found")?);

    goods.drop_collection().await?;
    Ok(())
}
