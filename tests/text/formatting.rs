//! Tests text formatting in both languages: Korean particles depend on the preceding sound, and templates show every argument.

use kafka_playground::text::{
    Arg, Lang, Particle, PieceStyle, Term, fill_template, format_clock, format_clock_short, format_duration_us, format_local_time,
    format_speed, particle,
};

#[test]
fn particles_follow_the_last_sound() {
    // A wrong particle is the first thing a Korean reader notices, and most names here are Latin and end in digits.
    for (word, topic, subject, to) in [
        ("broker-1", "은", "이", "로"),
        ("broker-2", "는", "가", "로"),
        ("broker-3", "은", "이", "으로"),
        ("orders-0@7", "은", "이", "로"),
        ("orders-10", "은", "이", "으로"),
        ("orders", "는", "가", "로"),
        ("topic", "은", "이", "으로"),
        ("ISR", "은", "이", "로"),
        ("HW", "는", "가", "로"),
        ("리더", "는", "가", "로"),
        ("레코드 8", "은", "이", "로"),
        ("그룹", "은", "이", "으로"),
        ("오프셋", "은", "이", "으로"),
    ] {
        assert_eq!(
            (particle(word, Particle::Topic), particle(word, Particle::Subject), particle(word, Particle::To)),
            (topic, subject, to),
            "{word}"
        );
    }
}

#[test]
fn a_template_keeps_names_and_their_particles_together() {
    // Korean never breaks a line between a name and its particle.
    let told = fill_template("%0|이 `kill 1`을 %1.", &[Arg::Broker(2), Arg::Text(&3)]);
    assert_eq!(told.text(), "broker-2가 kill 1을 3.");
    assert_eq!((told.0[0].text.as_str(), told.0[0].tail.as_str(), told.0[0].kind), ("broker-2", "가", PieceStyle::Name));
    assert_eq!((told.0[2].text.as_str(), told.0[2].tail.as_str(), told.0[2].kind), ("kill 1", "을", PieceStyle::Code));
}

#[test]
fn a_count_of_one_uses_the_singular() {
    // "1 partitions" makes a reader doubt the number itself.
    let told = |count| fill_template("%0 partition|s × **%1 replica|s**", &[Arg::Text(&count), Arg::Text(&3)]).text();
    assert_eq!((told(1), told(21)), ("1 partition × 3 replicas".to_owned(), "21 partitions × 3 replicas".to_owned()));
}

#[test]
fn bold_words_may_wrap_and_names_may_not() {
    // A whole question can be bold, as it is below the scene, where it must be able to wrap onto two lines.
    let told = fill_template("**broker-2**가 `orders-1`을 이끕니다. **다음 리더는 누구일까요?**", &[]);
    let pieces: Vec<_> = told.0.iter().map(|piece| (piece.kind, piece.text.as_str(), piece.tail.as_str())).collect();
    assert_eq!(pieces[0], (PieceStyle::Name, "broker-2", "가"));
    assert_eq!(pieces.last(), Some(&(PieceStyle::Strong, "다음 리더는 누구일까요?", "")));
}

#[test]
fn times_and_speeds_print_as_designed() {
    // The ruler, the clock and the dock show times side by side.
    assert_eq!((format_clock(4_209_000), format_clock(3_723_004_000)), ("0:04.209".to_owned(), "1:02:03.004".to_owned()));
    assert_eq!(
        (format_clock_short(0), format_clock_short(3_300_000), format_clock_short(60_000_000)),
        ("0:00".to_owned(), "0:03.3".to_owned(), "1:00".to_owned())
    );
    assert_eq!([11_000, 8_900_000, 9_000_000].map(|us| format_duration_us(Lang::En, us)), ["11 ms", "8.9 s", "9 s"]);
    let noon = 12 * 3_600_000;
    assert_eq!(
        [540, -210, 0].map(|offset| format_local_time(noon, offset)),
        [Some("21:00:00 UTC+9".into()), Some("08:30:00 UTC-3:30".into()), None]
    );
    assert_eq!([11_000, 8_900_000, 180_000_000].map(|us| format_duration_us(Lang::Ko, us)), ["11 ms", "8.9초", "3분"]);
    assert_eq!(
        (format_speed(4_167, Lang::En), format_speed(1_000_000, Lang::En), format_speed(100_000_000, Lang::En)),
        ("1/240×".to_owned(), "1×".to_owned(), "100×".to_owned())
    );
}

#[test]
fn browser_language_tags_are_parsed() {
    // `kok` is Konkani, not Korean.
    assert_eq!(
        [Lang::from_tag("ko-KR"), Lang::from_tag("ko"), Lang::from_tag("kok-IN"), Lang::from_tag("en-US")],
        [Lang::Ko, Lang::Ko, Lang::En, Lang::En]
    );
}

#[test]
fn kafka_terms_are_found_in_text() {
    // Why: terms such as ISR and epoch are explained on hover, focus and tap. A missed term gets no explanation, and a partly marked word
    // looks broken.
    let marked = |text| Term::split_marked(text).into_iter().filter_map(|(word, term)| Some((word, term?))).collect::<Vec<_>>();
    assert_eq!(
        marked("broker-2 leads in leader epoch 3; the ISR is 1,3, and its ISR may grow."),
        [("leader epoch", Term::LeaderEpoch), ("ISR", Term::Isr)]
    );
    assert_eq!(
        marked("이제 하이 워터마크는 ISR을 기다립니다. 컨트롤러가 차단했습니다."),
        [("하이 워터마크", Term::HighWatermark), ("ISR", Term::Isr), ("컨트롤러", Term::Controller), ("차단했습니다", Term::Fenced)]
    );
    assert_eq!(marked("A package is unfencedly slack."), []);
    // Concatenating the pieces gives the original text.
    for text in ["", "ISR", "The high watermark", "epoch epoch 에포크입니다"] {
        assert_eq!(Term::split_marked(text).into_iter().map(|(piece, _)| piece).collect::<String>(), text);
    }
    assert_eq!(
        [Term::from_label("HW"), Term::from_label("로그 끝"), Term::from_label("isr"), Term::from_label("name")],
        [Some(Term::HighWatermark), Some(Term::LogEndOffset), Some(Term::Isr), None]
    );
}
