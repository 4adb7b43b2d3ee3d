//! Chooses Korean particles by the last sound of the word before them, whether that is Hangul, a number or a Latin name.

/// A Korean particle that has two forms. The last sound of the preceding word selects the form.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Particle {
    /// 은 or 는.
    Topic,
    /// 이 or 가.
    Subject,
    /// 을 or 를.
    Object,
    /// 과 or 와.
    And,
    /// 으로 or 로.
    To,
}

/// The last sound of a word, classified by the particle form that it requires.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FinalSound {
    Vowel,
    Rieul,
    Consonant,
}

/// Returns the form of the particle `which` that must follow `word`.
pub fn particle(word: &str, which: Particle) -> &'static str {
    let (after_consonant, after_vowel) = match which {
        Particle::Topic => ("은", "는"),
        Particle::Subject => ("이", "가"),
        Particle::Object => ("을", "를"),
        Particle::And => ("과", "와"),
        Particle::To => ("으로", "로"),
    };
    match ending(word) {
        FinalSound::Vowel => after_vowel,
        FinalSound::Rieul if which == Particle::To => after_vowel,
        _ => after_consonant,
    }
}

fn ending(word: &str) -> FinalSound {
    let is_sound = |c: &char| matches!(c, '0'..='9' | 'A'..='Z' | 'a'..='z' | 'À'..='Ö' | 'Ø'..='ö' | 'ø'..='ɏ' | '가'..='힣');
    let mut sounds = word.chars().rev().filter(is_sound);
    let Some(last) = sounds.next() else { return FinalSound::Vowel };
    match last {
        '가'..='힣' => match (last as u32 - '가' as u32) % 28 {
            0 => FinalSound::Vowel,
            8 => FinalSound::Rieul,
            _ => FinalSound::Consonant,
        },
        // The digits are read 영 일 이 삼 사 오 육 칠 팔 구. Multiples of ten end in 십, 백 or 천, which end in a consonant just as 영 (zero) does.
        '1' | '7' | '8' => FinalSound::Rieul,
        '0' | '3' | '6' => FinalSound::Consonant,
        '2' | '4' | '5' | '9' => FinalSound::Vowel,
        _ => latin(last, sounds.next()),
    }
}

/// The final sound of a Latin name as it is read aloud in Korean. Abbreviations are read letter by letter (ISR, 아이에스알). Anything else is
/// read as a loanword (topic, 토픽).
fn latin(last: char, before: Option<char>) -> FinalSound {
    let spelled = last.is_ascii_uppercase() || !before.is_some_and(|c| c.is_ascii_alphabetic());
    match last.to_ascii_lowercase() {
        'l' => FinalSound::Rieul,
        'r' if spelled => FinalSound::Rieul,
        'm' | 'n' => FinalSound::Consonant,
        'p' | 't' | 'k' | 'c' | 'b' if !spelled && before.is_some_and(|c| "aeiou".contains(c)) => FinalSound::Consonant,
        'k' if !spelled && before == Some('c') => FinalSound::Consonant,
        'g' if !spelled && before == Some('n') => FinalSound::Consonant,
        _ => FinalSound::Vowel,
    }
}
