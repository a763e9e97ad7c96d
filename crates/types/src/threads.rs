//! Whether background work has threads of its own.

/// How a part of the database runs its background work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Threads {
    /// It starts its own threads, as in a server.
    #[default]
    Own,
    /// It starts none. The caller runs each step, so a simulation can choose their order.
    ByHand,
}
