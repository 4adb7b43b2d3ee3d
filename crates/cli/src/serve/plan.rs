//! Describes how to handle a stock client's request: which requests go to the simulation, and how their responses become the client's
//! response.

use super::ports::BrokerPorts;
use kafka_playground::kafka::broker::Broker;
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::metadata::MetadataImage;
use kafka_playground::kafka::protocol::{AdminError, AdminRequest, ReadOnlyApi, Request, Response};
use kafka_playground::kafka::record::{Topic, TopicId, TopicPartition};
use kafka_playground::world::World;
use kafka_wire::{self as wire, ByteString};
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::rc::Rc;

/// Builds the client's response from the simulation's responses, one for each of the plan's requests.
pub(super) type ResponseBuilder = Box<dyn FnOnce(Vec<Response>, &RequestContext) -> wire::Response>;

/// The simulation requests for one client request, and the callback that builds the client's response.
pub(super) struct RequestPlan {
    pub(super) requests: Vec<Request>,
    /// The callback that builds the client's response, or `None` if the client expects no response.
    pub(super) build_response: Option<ResponseBuilder>,
}

impl RequestPlan {
    /// Creates a plan that builds the response directly from the cluster's state. The plan still sends a request to the simulated broker,
    /// so that the client gets no response if the broker is paused or unreachable.
    pub(super) fn from_state<A: Into<wire::Response>>(
        inquiry: ReadOnlyApi,
        answer: impl FnOnce(&RequestContext) -> A + 'static,
    ) -> RequestPlan {
        RequestPlan::single(Request::Inquiry(inquiry), |_, at| answer(at))
    }

    /// Creates a plan that sends one request. `answer` converts the simulation's response into the client's response.
    pub(super) fn single<A: Into<wire::Response>>(
        request: Request,
        answer: impl FnOnce(Response, &RequestContext) -> A + 'static,
    ) -> RequestPlan {
        RequestPlan::multiple(vec![((), request)], |responses, at| {
            let response = responses.into_iter().next().map(|(_, response)| response);
            answer(response.unwrap_or(Response::Inquiry), at)
        })
    }

    /// Creates a plan that sends several requests in order. Each request has a key of type `T`, which `answer` receives with the response.
    pub(super) fn multiple<T: 'static, A: Into<wire::Response>>(
        requests: Vec<(T, Request)>,
        answer: impl FnOnce(Vec<(T, Response)>, &RequestContext) -> A + 'static,
    ) -> RequestPlan {
        let (things, mut requests): (Vec<T>, Vec<Request>) = requests.into_iter().unzip();
        if requests.is_empty() {
            requests.push(Request::Inquiry(ReadOnlyApi::Other));
        }
        let answer = |responses: Vec<Response>, at: &RequestContext| answer(things.into_iter().zip(responses).collect(), at).into();
        RequestPlan { requests, build_response: Some(Box::new(answer)) }
    }

    /// Creates a plan that sends several admin requests in order. An `Err` entry in `requests` is not sent; its error becomes that entry's
    /// outcome.
    pub(super) fn admin<T: 'static, A: Into<wire::Response>>(
        requests: Vec<(T, Result<AdminRequest, ErrorCode>)>,
        answer: impl FnOnce(Vec<(T, AdminOutcome)>, &RequestContext) -> A + 'static,
    ) -> RequestPlan {
        let (mut refused, mut asked) = (Vec::new(), Vec::new());
        for (thing, request) in requests {
            match request {
                Ok(request) => asked.push((thing, Request::Admin(request))),
                Err(error) => refused.push((thing, AdminOutcome::from(Response::Error(error)))),
            }
        }
        RequestPlan::multiple(asked, |responses, at| {
            let outcomes = responses.into_iter().map(|(thing, response)| (thing, AdminOutcome::from(response)));
            answer(outcomes.chain(refused).collect(), at)
        })
    }

    /// Creates a plan that sends one request and gives the client no response.
    pub(super) fn without_response(request: Request) -> RequestPlan {
        RequestPlan { requests: vec![request], build_response: None }
    }
}

/// The result of an admin request: the error code and error message for the Kafka response.
pub(super) struct AdminOutcome {
    pub(super) error_code: i16,
    pub(super) error_message: Option<ByteString>,
}

impl From<Response> for AdminOutcome {
    fn from(response: Response) -> AdminOutcome {
        let (error, error_message) = match response {
            Response::Refused(refused) => {
                let AdminError { error, message, config } = *refused;
                (error, message.map(|message| (&*message).into()).or_else(|| config.map(|config| config.to_string().into())))
            }
            Response::Error(error) => (error, None),
            _ => (ErrorCode::None, None),
        };
        AdminOutcome { error_code: error.code(), error_message }
    }
}

/// The context of a request: the client, the receiving broker, and the cluster state for building the response.
pub(super) struct RequestContext<'a> {
    pub(super) world: &'a World,
    pub(super) ports: &'a BrokerPorts,
    /// The id of the broker that received the request.
    pub(super) broker: i32,
    /// The IP address at which the client reached this broker. Responses advertise this address as the host of every broker.
    pub(super) host: IpAddr,
    pub(super) client_id: &'a str,
    /// The request's API version. Most handlers can ignore it, because encoding omits the fields that a version lacks.
    pub(super) version: i16,
}

impl RequestContext<'_> {
    pub(super) fn broker(&self) -> Option<&Broker> {
        self.world.brokers.get(&self.broker)
    }

    /// The receiving broker's current metadata image, which may lag behind the controller's.
    pub(super) fn image(&self) -> Rc<MetadataImage> {
        self.broker().map(|broker| broker.image.clone()).unwrap_or_default()
    }

    /// Returns a broker's advertised host and port, or an empty host and -1 for an unknown broker.
    pub(super) fn endpoint(&self, broker: i32) -> (ByteString, i32) {
        self.ports.port_of(broker).map_or((ByteString::new(), -1), |port| (self.host.to_string().into(), port.into()))
    }

    /// Returns the id, host and port of each leader, for the `NodeEndpoints` field (KIP-951). Each leader appears once, because Java
    /// clients throw on a duplicate.
    pub(super) fn leader_endpoints(&self, leaders: impl Iterator<Item = i32>) -> impl Iterator<Item = (i32, (ByteString, i32))> {
        BTreeSet::from_iter(leaders.filter(|leader| *leader >= 0)).into_iter().map(|leader| (leader, self.endpoint(leader)))
    }

    /// Resolves a topic by name or, if `uuid` is not 0, by topic id (KIP-516). Returns `None` if the id is unknown.
    pub(super) fn topic(&self, name: &str, uuid: u128) -> Option<Topic> {
        if uuid == 0 {
            return Some(name.into());
        }
        let image = self.image();
        image.topics.iter().find(|(_, topic)| self::topic_uuid(topic.id) == uuid).map(|(name, _)| name.clone())
    }
}

/// Converts an internal topic id to the UUID that clients see.
pub(super) fn topic_uuid(id: TopicId) -> u128 {
    // Kafka reserves the smallest UUIDs, so mix the id with a constant.
    if id == TopicId::default() { 0 } else { u128::from_be_bytes(*b"kafka-playground") ^ u128::from(id.0) }
}

/// Converts a nullable protocol string to the simulation's string type.
pub(super) fn nullable_string(text: &Option<ByteString>) -> Option<Rc<str>> {
    text.as_deref().map(Into::into)
}

/// Groups per-partition values by topic, as Kafka's messages do.
pub(super) fn group_by_topic<T>(partitions: impl IntoIterator<Item = (TopicPartition, T)>) -> Vec<(Topic, Vec<T>)> {
    let mut topics: Vec<(Topic, Vec<T>)> = Vec::new();
    for (TopicPartition { topic, .. }, partition) in partitions {
        match topics.iter_mut().rfind(|(name, _)| *name == topic) {
            Some((_, partitions)) => partitions.push(partition),
            None => topics.push((topic, vec![partition])),
        }
    }
    topics
}
