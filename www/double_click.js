// Ignores the second click of a double click if it lands on another control than the first.
// The first click often changes the layout, and the user has not seen what has moved under the pointer.
let first;

addEventListener(
  "click",
  (event) => {
    const element = event.target.closest?.("a, button, input, label, summary");
    // A click on a label is a click on its input.
    const control = element?.control ?? element;
    const name = control?.getAttribute("aria-label") ?? control?.textContent;
    if (event.detail === 1) first = { control, name };
    // A button that has another label is another control to the user, even if the element was reused.
    if (event.detail > 1 && control && first && (control !== first.control || name !== first.name)) {
      event.preventDefault();
      event.stopImmediatePropagation();
    }
  },
  { capture: true },
);
