//! The codecs with which clients compress their batches (CompressionType).
//!
//! Recordings store records uncompressed, so only the programs that serve stock clients need the codecs; the page doesn't.

use super::format::COMPRESSION_MASK;

/// How the records of a batch are compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Compression {
    None,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

impl Compression {
    /// The codec in a batch's attributes, or `None` if it is unknown.
    pub fn from_attributes(attributes: i16) -> Option<Compression> {
        let all = [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];
        all.get((attributes & COMPRESSION_MASK) as usize).copied()
    }

    /// The codec's name in `compression.type`.
    pub fn name(self) -> &'static str {
        match self {
            Compression::None => "none",
            Compression::Gzip => "gzip",
            Compression::Snappy => "snappy",
            Compression::Lz4 => "lz4",
            Compression::Zstd => "zstd",
        }
    }
}

#[cfg(not(target_arch = "wasm32"))]
mod codecs {
    use super::Compression;
    use std::borrow::Cow;
    use std::io::Read;

    /// The limit on a batch's decompressed size, so that a small input can't exhaust memory.
    const MAX_DECOMPRESSED_BYTES: usize = 256 << 20;

    impl Compression {
        /// Decompresses the records. Returns `None` if the data is corrupt or too large.
        pub(in crate::record) fn open(self, data: &[u8]) -> Option<Cow<'_, [u8]>> {
            let mut out = Vec::new();
            match self {
                Compression::None => return Some(data.into()),
                Compression::Gzip => read(flate2::read::MultiGzDecoder::new(data), &mut out)?,
                Compression::Lz4 => read(lz4_flex::frame::FrameDecoder::new(data), &mut out)?,
                Compression::Zstd => read(ruzstd::decoding::StreamingDecoder::new(data).ok()?, &mut out)?,
                Compression::Snappy => snappy(data, &mut out)?,
            }
            Some(out.into())
        }
    }

    fn read(decoder: impl Read, out: &mut Vec<u8>) -> Option<()> {
        let read = decoder.take(MAX_DECOMPRESSED_BYTES as u64 + 1).read_to_end(out).ok()?;
        (read <= MAX_DECOMPRESSED_BYTES).then_some(())
    }

    /// Decompresses Snappy data. Java clients split the data into blocks after a custom header (`SnappyOutputStream`); other clients send a
    /// single block.
    fn snappy(data: &[u8], out: &mut Vec<u8>) -> Option<()> {
        const MAGIC: &[u8] = b"\x82SNAPPY\0";
        const VERSION_FIELDS_BYTES: usize = 8;
        let Some(mut rest) = data.strip_prefix(MAGIC) else { return block(data, out) };
        rest = rest.get(VERSION_FIELDS_BYTES..)?;
        while let Some((length, blocks)) = rest.split_first_chunk() {
            let (one, next) = blocks.split_at_checked(u32::from_be_bytes(*length) as usize)?;
            block(one, out)?;
            rest = next;
        }
        rest.is_empty().then_some(())
    }

    fn block(data: &[u8], out: &mut Vec<u8>) -> Option<()> {
        if snap::raw::decompress_len(data).ok()? > MAX_DECOMPRESSED_BYTES - out.len() {
            return None;
        }
        out.extend(snap::raw::Decoder::new().decompress_vec(data).ok()?);
        Some(())
    }
}

#[cfg(target_arch = "wasm32")]
impl Compression {
    pub(super) fn open(self, data: &[u8]) -> Option<std::borrow::Cow<'_, [u8]>> {
        (self == Compression::None).then(|| data.into())
    }
}
