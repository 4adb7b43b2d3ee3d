// Runs only in browsers without ES modules, and shows the "browser too old" message.
var place = document.getElementById("too-old");
if (place) place.hidden = false;
