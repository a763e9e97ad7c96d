//! Both ends of the stream, over real connections.

mod calls;
mod echo;
