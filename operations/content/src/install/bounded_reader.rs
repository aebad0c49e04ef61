//! Reads the output of programs in pieces of limited size: it may be endless, without line breaks, and not text.

use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt};

/// Returns the next piece up to `end`, which is left out; `None` at the end of the stream. A piece of more than `most`
/// bytes is split.
pub async fn next(stream: &mut (impl AsyncBufRead + Unpin), end: u8, most: u64) -> std::io::Result<Option<Vec<u8>>> {
    let mut piece = Vec::new();
    let read = stream.take(most).read_until(end, &mut piece).await?;
    piece.pop_if(|last| *last == end);
    Ok((read > 0).then_some(piece))
}

#[cfg(test)]
mod tests {
    use tokio::io::BufReader;

    use super::*;

    #[tokio::test]
    async fn long_pieces_are_split_and_bytes_may_be_any() {
        let mut stream = BufReader::with_capacity(3, &b"caf\xe9\n\nfar too long\nend"[..]);
        let mut found = Vec::new();
        while let Some(piece) = next(&mut stream, b'\n', 5).await.unwrap() {
            found.push(piece);
        }
        assert_eq!(found, [&b"caf\xe9"[..], b"", b"far t", b"oo lo", b"ng", b"end"]);
    }
}
