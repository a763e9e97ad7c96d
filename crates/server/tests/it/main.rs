//! The real server on free ports, over real connections.

mod access;
mod aggregates;
#[cfg(feature = "jemalloc")]
mod allocations;
mod backups;
mod catalogue;
mod cluster;
mod door;
mod errors;
mod feed;
mod filters;
mod health;
mod json;
mod later_settings;
mod limits;
mod map;
mod models;
mod monitoring;
#[cfg(all(feature = "jemalloc", target_os = "linux"))]
mod pairs;
mod rows;
mod search;
mod serving;
mod shards;
mod stopping;
mod tenants;
mod ttl;
mod updates;
mod wire;
