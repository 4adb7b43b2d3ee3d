//! How a stock client is answered: what the cluster is asked for it, and what becomes of the responses.

use super::ports::Ports;
use kafka_playground::kafka::broker::Broker;
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::metadata::MetadataImage;
use kafka_playground::kafka::protocol::{AdminRequest, Inquiry, Refused, Request, Response};
use kafka_playground::kafka::record::{Topic, TopicId, TopicPartition};
use kafka_playground::world::World;
use kafka_wire::{self as wire, ByteString};
use std::net::IpAddr;
use std::rc::Rc;

/// Makes the answer of the responses, of which there is one for each request.
pub(super) type Answer = Box<dyn FnOnce(Vec<Response>, &Context) -> wire::Response>;

pub(super) struct Plan {
    pub(super) requests: Vec<Request>,
    /// `None` if the client expects no answer.
    pub(super) answer: Option<Answer>,
}

impl Plan {
    /// Answers with what the broker knows. It gets the question all the same, so that a paused or unreachable one doesn't answer.
    pub(super) fn inquire<A: Into<wire::Response>>(inquiry: Inquiry, answer: impl FnOnce(&Context) -> A + 'static) -> Plan {
        Plan::ask(Request::Inquiry(inquiry), |_, at| answer(at))
    }

    pub(super) fn ask<A: Into<wire::Response>>(request: Request, answer: impl FnOnce(Response, &Context) -> A + 'static) -> Plan {
        Plan::ask_each(vec![((), request)], |responses, at| {
            let response = responses.into_iter().next().map(|(_, response)| response);
            answer(response.unwrap_or(Response::Inquiry), at)
        })
    }

    /// Asks about several things, one after another, and joins the responses.
    pub(super) fn ask_each<T: 'static, A: Into<wire::Response>>(
        requests: Vec<(T, Request)>,
        answer: impl FnOnce(Vec<(T, Response)>, &Context) -> A + 'static,
    ) -> Plan {
        let (things, mut requests): (Vec<T>, Vec<Request>) = requests.into_iter().unzip();
        if requests.is_empty() {
            requests.push(Request::Inquiry(Inquiry::Other));
        }
        let answer = |responses: Vec<Response>, at: &Context| answer(things.into_iter().zip(responses).collect(), at).into();
        Plan { requests, answer: Some(Box::new(answer)) }
    }

    /// Asks the controller to do several things, one after another. What is wrong from the start isn't asked.
    pub(super) fn administer<T: 'static, A: Into<wire::Response>>(
        requests: Vec<(T, Result<AdminRequest, ErrorCode>)>,
        answer: impl FnOnce(Vec<(T, Outcome)>, &Context) -> A + 'static,
    ) -> Plan {
        let (mut refused, mut asked) = (Vec::new(), Vec::new());
        for (thing, request) in requests {
            match request {
                Ok(request) => asked.push((thing, Request::Admin(request))),
                Err(error) => refused.push((thing, Outcome::from(Response::Error(error)))),
            }
        }
        Plan::ask_each(asked, |responses, at| {
            let outcomes = responses.into_iter().map(|(thing, response)| (thing, Outcome::from(response)));
            answer(outcomes.chain(refused).collect(), at)
        })
    }

    /// Sends a request that has no answer.
    pub(super) fn tell(request: Request) -> Plan {
        Plan { requests: vec![request], answer: None }
    }
}

/// How an administrator's request ended, as Kafka's messages say it.
pub(super) struct Outcome {
    pub(super) error_code: i16,
    pub(super) error_message: Option<ByteString>,
}

impl From<Response> for Outcome {
    fn from(response: Response) -> Outcome {
        let (error, error_message) = match response {
            Response::Refused(refused) => {
                let Refused { error, message, config } = *refused;
                (error, message.map(|message| (&*message).into()).or_else(|| config.map(|config| config.to_string().into())))
            }
            Response::Error(error) => (error, None),
            _ => (ErrorCode::None, None),
        };
        Outcome { error_code: error.code(), error_message }
    }
}

/// Who asks whom, and what an answer can be made of besides the responses.
pub(super) struct Context<'a> {
    pub(super) world: &'a World,
    pub(super) ports: &'a Ports,
    /// The broker that is asked.
    pub(super) broker: i32,
    /// The address at which the client reached it. There it will find the others, too.
    pub(super) host: IpAddr,
    pub(super) client_id: &'a str,
    /// The version of the request. Most answers need not know it: what a version doesn't have is left out.
    pub(super) version: i16,
}

impl Context<'_> {
    pub(super) fn broker(&self) -> Option<&Broker> {
        self.world.brokers.get(&self.broker)
    }

    /// The metadata as far as the broker has read it.
    pub(super) fn image(&self) -> Rc<MetadataImage> {
        self.broker().map(|broker| broker.image.clone()).unwrap_or_default()
    }

    /// Where clients find a broker; nowhere if there is none.
    pub(super) fn endpoint(&self, broker: i32) -> (ByteString, i32) {
        self.ports.of(broker).map_or((ByteString::new(), -1), |port| (self.host.to_string().into(), port.into()))
    }

    /// The topic that a request names or, in newer versions, gives the id of (KIP-516); `None` if the id is unknown.
    pub(super) fn topic(&self, name: &str, uuid: u128) -> Option<Topic> {
        if uuid == 0 {
            return Some(name.into());
        }
        let image = self.image();
        image.topics.iter().find(|(_, topic)| self::uuid(topic.id) == uuid).map(|(name, _)| name.clone())
    }
}

/// The topic's id as clients see it.
pub(super) fn uuid(id: TopicId) -> u128 {
    // Kafka reserves the smallest numbers.
    if id == TopicId::default() { 0 } else { u128::from_be_bytes(*b"kafka-playground") ^ u128::from(id.0) }
}

/// A text that may be missing.
pub(super) fn text(text: &Option<ByteString>) -> Option<Rc<str>> {
    text.as_deref().map(Into::into)
}

/// Puts partitions of one topic together, as Kafka's messages do.
pub(super) fn by_topic<T>(partitions: impl IntoIterator<Item = (TopicPartition, T)>) -> Vec<(Topic, Vec<T>)> {
    let mut topics: Vec<(Topic, Vec<T>)> = Vec::new();
    for (TopicPartition { topic, .. }, partition) in partitions {
        match topics.iter_mut().rfind(|(name, _)| *name == topic) {
            Some((_, partitions)) => partitions.push(partition),
            None => topics.push((topic, vec![partition])),
        }
    }
    topics
}
