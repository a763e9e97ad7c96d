//! The engine from outside: on a real directory and on a disk that crashes.

mod blocking;
mod catalogue;
mod cluster;
mod crash;
mod far;
mod filters;
mod fixture;
mod history;
mod indexes;
mod metamorphic;
mod resources;
mod searches;
mod seeds;
mod segments;
mod shards;
mod sim;
mod tenants;
mod words;
mod writes;
