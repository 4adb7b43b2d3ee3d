//! Tests that messages are encoded and decoded exactly as Kafka does it.

mod kafka;

use kafka::{Frame, frames, header};
use kafka_wire::{ApiKey, Bytes, DescribeGroupsRequest, Error, MetadataRequest, Request, RequestHeader, Response};
use std::collections::BTreeSet;

/// Decodes a frame and re-encodes it in `version`. Returns the new frame without its length prefix.
fn rewrite(Frame { is_request, header, bytes }: &Frame, version: i16) -> Bytes {
    let (mut bytes, to) = (bytes.clone(), RequestHeader { version, ..header.clone() });
    let written = if *is_request {
        assert_eq!(RequestHeader::decode(&mut bytes).as_ref(), Ok(header));
        Request::decode(header, bytes).unwrap_or_else(|error| panic!("{header:?}: {error}")).encode(&to)
    } else {
        Response::decode(header, bytes).unwrap_or_else(|error| panic!("response to {header:?}: {error}")).encode(version, 7)
    };
    assert_eq!(written[..4], (written.len() as u32 - 4).to_be_bytes());
    Bytes::from(written).slice(4..)
}

#[test]
fn frames_from_kafka_round_trip_byte_for_byte() {
    // Why: a single wrong byte makes a client drop the connection.
    let mut missing: BTreeSet<_> = ApiKey::ALL.iter().flat_map(|api| api.versions().map(|version| (*api, version))).collect();
    for frame in frames() {
        let Frame { is_request, header, bytes } = &frame;
        assert_eq!(rewrite(&frame, header.version), bytes, "request: {is_request}, {header:?}");
        missing.remove(&(header.api, header.version));
    }
    assert!(missing.is_empty(), "there are no frames of {missing:?}");
}

#[test]
fn any_message_can_be_written_in_any_version() {
    // Why: the server fills in the fields of all versions, and a client that uses an old version must still get a valid response.
    for frame in frames() {
        for version in frame.header.api.versions() {
            let bytes = rewrite(&frame, version);
            let older = Frame { bytes: bytes.clone(), header: header(frame.header.api, version), ..frame };
            assert_eq!(rewrite(&older, version), bytes, "{:?} written in version {version}", frame.header);
        }
    }
}

#[test]
fn trailing_bytes_are_ignored() {
    // Why: librdkafka sends three extra bytes with Metadata version 13.
    let request = Request::from(MetadataRequest::default());
    let mut frame = request.encode(&header(ApiKey::Metadata, 13)).split_off(4);
    frame.extend([1, 2, 3]);
    let mut frame = Bytes::from(frame);
    let header = RequestHeader::decode(&mut frame).expect("a header");
    assert_eq!(Request::decode(&header, frame), Ok(request));
}

#[test]
fn the_header_of_an_unsupported_version_is_decoded() {
    // Why: Kafka answers an ApiVersions request of an unknown version with a version 0 response, and needs the request's correlation id to
    // do so.
    let newer = header(ApiKey::ApiVersions, 99);
    let mut frame = Bytes::from(Request::from(MetadataRequest::default()).encode(&newer)).slice(4..);
    assert_eq!(RequestHeader::decode(&mut frame), Ok(newer.clone()));
    assert_eq!(Request::decode(&newer, frame), Err(Error::UnsupportedVersion(99)));
}

#[test]
fn a_client_id_with_invalid_utf8_is_accepted() {
    // Why: Java replaces invalid UTF-8 instead of rejecting it.
    let mut frame = Bytes::from_static(b"\0\x03\0\0\0\0\0\x07\0\x02a\xff");
    let client_id = RequestHeader::decode(&mut frame).expect("a header").client_id;
    assert_eq!(client_id, Some("a\u{fffd}".into()));
}

#[test]
fn a_frame_with_a_million_elements_is_refused() {
    // Why: each element is one byte in the frame but takes 32 bytes in memory.
    let header = header(ApiKey::DescribeGroups, 5);
    let groups = vec![Default::default(); 3_000_000];
    let mut frame = Bytes::from(Request::from(DescribeGroupsRequest { groups, ..Default::default() }).encode(&header)).slice(4..);
    let header = RequestHeader::decode(&mut frame).expect("a header");
    assert_eq!(Request::decode(&header, frame), Err(Error::TooLarge));
}
