//! The programs of earlier releases, against today's server.

use crate::process::Setup;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_program_of_each_release_works() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    vicinal_released::v0_1_0::program(&server.address()).await.expect("as with 0.1.0");
    vicinal_released::v0_11_0::program(&server.address()).await.expect("as with 0.11.0");
    vicinal_released::v0_35_0::program(&server.address()).await.expect("as with 0.35.0");
    server.stop();
}
