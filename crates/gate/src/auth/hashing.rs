//! Runs password hashes so that they cannot crowd out searches.

use std::sync::Arc;
use tokio::sync::{Semaphore, oneshot};
use vicinal_access::{PasswordHash, Passwords, Refusal, Secret, SignIn};
use vicinal_transport::Remote;
use vicinal_types::{Clock, Result, limits};

/// Hashes that run at once. Each takes 19 MiB and a core.
const AT_ONCE: usize = 2;

/// A hash gets about a tenth of a busy core. The lowest priority would make a sign-in take seconds.
const NICENESS: i32 = 10;

/// The queue of password hashes.
pub struct Hashing {
    passwords: Arc<Passwords>,
    running: Arc<Semaphore>,
    waiting: Semaphore,
}

impl Hashing {
    pub(super) fn new(clock: Arc<dyn Clock>) -> Result<Self> {
        Ok(Self {
            passwords: Arc::new(Passwords::new(clock)?),
            running: Arc::new(Semaphore::new(AT_ONCE)),
            waiting: Semaphore::new(limits::SIGN_INS_WAITING_MAX),
        })
    }

    /// Hashes a new password.
    pub async fn hash(&self, password: Secret) -> Result<PasswordHash> {
        self.run(move || PasswordHash::new(&password)).await?
    }

    pub(super) async fn check(&self, attempt: SignIn, remote: &Arc<Remote>) -> Result<(), Refusal> {
        if let Some(outcome) = self.passwords.check_quickly(&attempt, &remote.last_password) {
            return outcome;
        }
        let (passwords, remote) = (Arc::clone(&self.passwords), Arc::clone(remote));
        self.run(move || passwords.check(&attempt, &remote.last_password)).await?
    }

    /// The work gets a new thread, because a thread of a pool could not raise its priority again.
    /// That thread holds the permit, so a client cannot free it by hanging up.
    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Refusal> {
        let _place = self.waiting.try_acquire().map_err(|_| Refusal::Busy)?;
        let permit = Arc::clone(&self.running).acquire_owned().await;
        let (sender, receiver) = oneshot::channel();
        let started = std::thread::Builder::new().name("password".to_owned()).spawn(move || {
            if let Err(error) = vicinal_os::be_nice(NICENESS) {
                tracing::debug!(%error, "a password is hashed at normal priority");
            }
            drop(sender.send(work()));
            drop(permit);
        });
        if let Err(error) = started {
            tracing::error!(%error, "there is no thread to check a password");
        }
        receiver.await.map_err(|_| Refusal::Busy)
    }
}
