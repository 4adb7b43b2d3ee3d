//! A form whose input becomes commands. If they are refused, it shows why below its fields, and keeps the input.

use super::{FormFields, Ui, rich};
use crate::app::act::{Act, FormStatus, Submission};
use js_sys::{Function, JSON, Reflect};
use kafka_playground::text::{Word, describe_input_refusal};
use wasm_bindgen::JsValue;
use web_sys::{Element, HtmlFormElement};
use yew::prelude::*;

#[derive(PartialEq, Properties)]
pub(crate) struct CommandFormProps {
    pub(crate) ui: Ui,
    pub(crate) class: &'static str,
    /// Builds the submission from the form's fields.
    pub(crate) submission: Callback<FormFields, Option<Submission>>,
    /// Called with the fields whenever the user changes one.
    #[prop_or_default]
    pub(crate) on_edit: Callback<FormFields>,
    /// Whether the fields return to their defaults once the input is accepted.
    #[prop_or_default]
    pub(crate) resets: bool,
    pub(crate) children: Html,
}

#[function_component]
pub(crate) fn CommandForm(props: &CommandFormProps) -> Html {
    let CommandFormProps { ui, class, submission, on_edit, resets, children } = props;
    let (form, alert, status) = (use_node_ref(), use_node_ref(), use_state(|| FormStatus::Idle));
    // Answers can be late. One must neither replace that of a later submission, nor clear what the user has typed since.
    let (submissions, is_edited) = (use_mut_ref(|| 0_u64), use_mut_ref(|| false));
    let onsubmit = {
        let (form, status, submission, is_edited, resets) = (form.clone(), status.clone(), submission.clone(), is_edited.clone(), *resets);
        ui.filter_callback(move |event: SubmitEvent| {
            event.prevent_default();
            let element = form.cast::<HtmlFormElement>()?;
            let submission = submission.emit(FormFields::from_form(element.clone())?)?;
            *submissions.borrow_mut() += 1;
            is_edited.replace(false);
            let (number, submissions, status, is_edited) = (*submissions.borrow(), submissions.clone(), status.clone(), is_edited.clone());
            let reply = Callback::from(move |news: FormStatus| {
                if number == *submissions.borrow() {
                    if resets && news == FormStatus::Accepted && !*is_edited.borrow() {
                        element.reset();
                    }
                    status.set(news);
                }
            });
            Some(Act::Submit(submission, reply))
        })
    };
    let oninput = {
        let (form, on_edit) = (form.clone(), on_edit.clone());
        move |_: InputEvent| {
            is_edited.replace(true);
            if let Some(fields) = form.cast::<HtmlFormElement>().and_then(FormFields::from_form) {
                on_edit.emit(fields);
            }
        }
    };
    let shown = alert.clone();
    use_effect_with((*status).clone(), move |_| _ = shown.cast::<Element>().map(|alert| scroll_into_view(&alert)));
    html! {
        <form ref={form} class={*class} {onsubmit} {oninput}>
            { children.clone() }
            if let FormStatus::Refused(refusal) = &*status {
                <p ref={alert} class="form-status is-refused" role="alert">{ rich(&describe_input_refusal(ui.lang, refusal)) }</p>
            } else if *status == FormStatus::Unreachable {
                <p class="form-status is-refused" role="alert">{ ui.translate(Word::ClusterSilent) }</p>
            } else if *status == FormStatus::Waiting {
                <p class="form-status is-waiting" role="status">{ ui.translate(Word::AwaitingAnswer) }</p>
            }
        </form>
    }
}

/// Scrolls as little as needed to show an element, because a long form can end below the screen.
fn scroll_into_view(element: &Element) -> Result<JsValue, JsValue> {
    Function::from(Reflect::get(element, &"scrollIntoView".into())?).call1(element, &JSON::parse(r#"{"block":"nearest"}"#)?)
}
