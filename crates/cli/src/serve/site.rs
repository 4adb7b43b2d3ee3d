//! `kafka-playground` without arguments: serves the front page and the lab, and opens them in the browser.

use super::DEFAULT_PAGE_PORT;
use super::web::{self, page};
use crate::EXIT_SUCCESS;
use std::io::{self, Write};
use std::net::Ipv4Addr;

/// The simulation runs in the browser, so no broker's port is opened.
pub(crate) fn run(out: &mut impl Write) -> io::Result<u8> {
    if !page::is_embedded() {
        return Err(io::Error::other(format!("{} `kafka-playground --help` lists the commands.", page::NOT_EMBEDDED_MESSAGE)));
    }
    tokio::runtime::Runtime::new()?.block_on(async {
        let listener = web::bind(Ipv4Addr::LOCALHOST.into(), DEFAULT_PAGE_PORT).await?;
        let url = format!("http://{}/", listener.local_addr()?);
        writeln!(out, "The playground is at {url}\nPress Ctrl-C to stop it.")?;
        writeln!(out, "For a cluster that your own clients can use, run `kafka-playground serve`. `--help` lists all commands.")?;
        out.flush()?;
        // Without a browser, the printed address is enough.
        _ = open::that_detached(&url);
        web::serve_site(listener).await.map(|()| EXIT_SUCCESS)
    })
}
