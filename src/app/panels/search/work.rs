//! The worker side of the search: `www/worker.js` creates a `Work` for a task and calls it until it is done.
#![allow(unreachable_pub)] // wasm-bindgen exports what is `pub`

use js_sys::Date;
use kafka_playground::search::job::{Job, JobProgress, JobRequest};
use kafka_playground::sim::Micros;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
pub struct Work {
    inquiry: Option<Job>,
    refused: Option<[String; 2]>,
}

#[wasm_bindgen]
impl Work {
    /// Creates the job for a serialized [`JobRequest`].
    #[wasm_bindgen(constructor)]
    pub fn new(task: JsValue) -> Result<Work, JsValue> {
        let (inquiry, refused) = match Job::new(serde_wasm_bindgen::from_value::<JobRequest>(task)?) {
            Ok(inquiry) => (Some(inquiry), None),
            Err(why) => (None, Some(super::in_both_languages(&why))),
        };
        Ok(Work { inquiry, refused })
    }

    /// Runs the job for one time slice. Returns a serialized `JobProgress`, or `undefined` once the job is done.
    pub fn go_on(&mut self) -> Result<JsValue, JsValue> {
        let clock = || (Date::now() * 1_000.0) as Micros;
        let news = self.refused.take().map(JobProgress::Refused).or_else(|| self.inquiry.as_mut()?.advance(clock));
        Ok(serde_wasm_bindgen::to_value(&news)?)
    }

    /// Handles a serialized `JobControl` message from the page.
    pub fn hear(&mut self, wish: JsValue) -> Result<(), JsValue> {
        let wish = serde_wasm_bindgen::from_value(wish)?;
        self.inquiry.iter_mut().for_each(|inquiry| inquiry.on_control(wish));
        Ok(())
    }
}
