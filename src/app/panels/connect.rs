//! The "Your application" panel. It shows the setting that connects an application to the server's cluster. If there is no server, it
//! explains how to start one.

use crate::app::act::{Act, RailPage};
use crate::app::browser::files;
use crate::app::screen::Screen;
use crate::app::ui::{Ui, icon, rich};
use kafka_playground::text::{self, Word};
use std::rc::Rc;
use yew::prelude::*;

/// Example programs that write a record, by language. `ADDRESS` is replaced with the cluster's address.
const PROGRAMS: [(&str, &str); 5] = [
    (
        "Java",
        r#"var config = Map.<String, Object>of(
  "bootstrap.servers", "ADDRESS");
var text = new StringSerializer();
try (var producer =
    new KafkaProducer<>(config, text, text)) {
  producer.send(
    new ProducerRecord<>("orders", "lime", "paid"));
}"#,
    ),
    (
        "Python",
        r#"from confluent_kafka import Producer

producer = Producer({
  "bootstrap.servers": "ADDRESS"})
producer.produce("orders", "paid", key="lime")
producer.flush()"#,
    ),
    (
        "Go",
        r#"client, err := kgo.NewClient(
  kgo.SeedBrokers("ADDRESS"),
  kgo.AllowAutoTopicCreation(),
  kgo.DefaultProduceTopic("orders"))
if err != nil {
  panic(err)
}
record := kgo.KeyStringRecord("lime", "paid")
err = client.ProduceSync(
  context.Background(), record).FirstErr()"#,
    ),
    (
        "Node",
        r#"import kafkajs from "kafkajs";

const kafka = new kafkajs.Kafka({
  brokers: ["ADDRESS"] });
const producer = kafka.producer();
await producer.connect();
await producer.send({ topic: "orders",
  messages: [{ key: "lime", value: "paid" }] });
await producer.disconnect();"#,
    ),
    (
        "Console",
        r#"kafka-console-producer.sh --topic orders \
  --bootstrap-server ADDRESS

kafka-console-consumer.sh --topic orders \
  --bootstrap-server ADDRESS \
  --from-beginning"#,
    ),
];

/// An example scenario file that injects faults.
const EXAMPLE_FAULTS: &str = "# faults.txt\nafter 10s kill 1\nafter 25s start 1";
const EXAMPLE_TEST_COMMAND: &str = "kafka-playground serve faults.txt -- pytest tests/";

#[derive(Default)]
pub(crate) struct ConnectState {
    /// Whether an application had connected as of the last refresh. `None` until there is a live cluster.
    is_connected: Option<bool>,
    is_copied: bool,
}

impl ConnectState {
    /// Opens the panel automatically if no client has connected yet, and closes it when the first client connects.
    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        self.is_copied &= screen.open.page == RailPage::Connect;
        let is_connected = {
            let player = &screen.run.session.borrow().player;
            if !player.is_live() {
                return;
            }
            player.lab.world().has_outside_clients()
        };
        let before = self.is_connected.replace(is_connected);
        match (before, is_connected) {
            (None, false) => screen.open.show_page(RailPage::Connect),
            (Some(false), true) if screen.open.page == RailPage::Connect => screen.open.show_page(RailPage::None),
            _ => {}
        }
    }

    pub(crate) fn copy_address(&mut self, screen: &Screen) {
        if let Some(address) = address(screen) {
            files::copy(&address, screen.ui.on.reform(Act::AddressCopied));
        }
    }

    pub(crate) fn on_copied(&mut self, is_copied: bool, screen: &mut Screen) {
        self.is_copied = is_copied;
        if is_copied {
            screen.announce(screen.ui.translate(Word::CopiedText));
        }
    }

    pub(crate) fn view(&self, screen: &Screen) -> Html {
        let ui = &screen.ui;
        let Some(address) = address(screen) else { return without_cluster(ui) };
        let (name, word) = if self.is_copied { ("check", Word::CopiedText) } else { ("copy", Word::Copy) };
        html! {
            <section class="panel connect">
                { ui.panel_header(Word::ConnectApplication, Html::default()) }
                <p>{ ui.translate(Word::NeedsOneLine) }</p>
                <div class="connect-address">
                    <code>{ "bootstrap.servers" }</code>
                    <b class="mono">{ &*address }</b>
                    <button type="button" class="button is-primary" aria-keyshortcuts="C" onclick={ui.callback(Act::CopyAddress)}>
                        { icon(name) }{ ui.translate(word) }
                    </button>
                </div>
                <Programs {ui} {address} />
                <h3>{ ui.translate(Word::ThenBreakIt) }</h3>
                <p>{ rich(&text::fault_injection_hint(ui.lang)) }</p>
                <h3>{ ui.translate(Word::OrLetATest) }</h3>
                <pre>{ EXAMPLE_FAULTS }</pre>
                <pre>{ EXAMPLE_TEST_COMMAND }</pre>
                <p>{ ui.translate(Word::TestWithFaults) }</p>
            </section>
        }
    }
}

/// The bootstrap address of the cluster on the server that serves this page.
fn address(screen: &Screen) -> Option<Rc<str>> {
    screen.run.session.borrow().live.as_ref().map(|live| live.address())
}

fn without_cluster(ui: &Ui) -> Html {
    html! {
        <section class="panel connect">
            { ui.panel_header(Word::OwnApplication, Html::default()) }
            <p>{ ui.translate(Word::NobodyReachesThisPage) }</p>
            <pre>{ "kafka-playground serve" }</pre>
            <p>{ rich(&text::download_hint(ui.lang)) }</p>
        </section>
    }
}

#[derive(PartialEq, Properties)]
struct ProgramsProps {
    ui: Ui,
    address: Rc<str>,
}

#[function_component]
fn Programs(ProgramsProps { ui, address }: &ProgramsProps) -> Html {
    let chosen = use_state(|| 1);
    let choice = |(index, (name, _)): (usize, &(&'static str, &str))| {
        let choose = chosen.clone();
        html! {
            <label class={(*chosen == index).then_some("is-on")}>
                <input
                    type="radio"
                    class="visually-hidden"
                    name="program"
                    checked={*chosen == index}
                    onchange={move |_| choose.set(index)}
                />
                { *name }
            </label>
        }
    };
    let program = PROGRAMS[*chosen].1;
    let pieces: Vec<&str> = program.split("ADDRESS").collect();
    let piece = |(index, piece): (usize, &&str)| html! { <>if index > 0 { <b>{ &**address }</b> }{ *piece }</> };
    html! {
        <>
            <div class="segmented" role="radiogroup" aria-label={ui.translate(Word::WrittenIn)}>{ for PROGRAMS.iter().enumerate().map(choice) }</div>
            <pre tabindex="0" aria-label={PROGRAMS[*chosen].0}>{ for pieces.iter().enumerate().map(piece) }</pre>
        </>
    }
}
