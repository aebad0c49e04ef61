//! Secrets of four or five bytes are masked where they stand alone.

use domain::secrets::masking::{MaskedStream, Masker, SecretTexts};
use model::schema::MASK;
use serde_json::json;

fn masker() -> Masker {
    let mut texts = SecretTexts::default();
    for secret in [json!(4711), json!("tiger"), json!("no"), json!("False"), json!({"port": 5432})] {
        texts.add_value(&secret);
    }
    Masker::new(&texts)
}

#[test]
fn short_secrets_are_masked_except_in_longer_words_and_numbers() {
    let shown = masker().mask(json!([4711, "4711", "-p4711 scott/tiger", "dGlnZXI="]));
    assert_eq!(shown, json!([MASK, MASK, "-p******** scott/********", "********="]));
    let harmless = json!([147_110, "14711 47110 tigers", "no", "False", 5432]);
    assert_eq!(masker().mask(harmless.clone()), harmless);
}

#[test]
fn short_secrets_are_masked_wherever_output_is_cut() {
    let (masker, text) = (masker(), "pin=4711 tiger");
    for cut in 0..=text.len() {
        let mut stream = MaskedStream::default();
        let shown = stream.push(&masker, &text[..cut], false) + &stream.push(&masker, &text[cut..], true);
        assert_eq!(shown, "pin=******** ********", "{cut}");
    }
}
