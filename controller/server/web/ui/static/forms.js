// Submits forms without leaving the page, so that an error appears at its field and nothing that was typed is lost.
// The server makes each submission act once (submission.go).

function clearRefusal(form) {
  form.querySelector(".refusal")?.remove()
  for (const field of form.elements) {
    field.ariaInvalid = null
    field.removeAttribute("aria-errormessage")
  }
}

// Shows why a form was not accepted: at the field with a name, or else at its buttons.
function showRefusal(form, text, name) {
  clearRefusal(form)
  const message = Object.assign(document.createElement("p"), { className: "refusal", role: "alert", textContent: text, tabIndex: -1 })
  const field = [...form.elements].find(e => name && e.name === name && e.type !== "hidden")
  const place = form.contains(field ?? null) && (field.closest("fieldset") || field.closest("label") || field)
  if (place) place.after(message)
  else form.append(message)
  for (let fold = message.closest("details"); fold; fold = fold.parentElement.closest("details")) fold.open = true
  const panel = form.closest(".panel")
  if (panel && !panel.checkVisibility()) main.dispatchEvent(new CustomEvent("reveal", { detail: panel }))
  if (place) {
    message.id = "refusal-" + [...document.forms].indexOf(form)
    field.ariaInvalid = "true"
    field.setAttribute("aria-errormessage", message.id)
  }
  (place ? field : message).focus({ preventScroll: true })
  message.scrollIntoView({ block: "center" })
}

function go(address) {
  const to = new URL(address, location.href), samePage = to.href.split("#")[0] === location.href.split("#")[0]
  if (!samePage) return location.assign(to)
  history.replaceState(null, "", to) // assign would only scroll to a fragment
  location.reload()
}

// Returns whether the browser is leaving the page.
async function send(form, button) {
  const body = new URLSearchParams(new FormData(form, button))
  const answer = await fetch(form.getAttribute("action") || location.href, { method: "POST", body, headers: { "Volant-Form": "script" } })
  if (answer.status === 204) {
    form.dispatchEvent(new Event("accepted", { bubbles: true }))
    go(answer.headers.get("Location"))
    return true
  }
  if (answer.status === 401) { // the login page returns to this one
    form.dispatchEvent(new Event("postponed", { bubbles: true }))
    location.reload()
    return true
  }
  const type = answer.headers.get("Content-Type") || ""
  if (type.includes("problem+json")) {
    showRefusal(form, (await answer.json()).detail, decodeURIComponent(answer.headers.get("Volant-Field") || ""))
  } else if (!answer.redirected && type.includes("text/html")) { // the server could not store this result
    main.innerHTML = new DOMParser().parseFromString(await answer.text(), "text/html").getElementById("main").innerHTML
    main.dispatchEvent(new Event("refreshed"))
  } else {
    throw new Error(`status ${answer.status}`) // for example, of a proxy
  }
  return false
}

document.addEventListener("submit", async event => {
  const form = event.target
  if (form.getAttribute("method") !== "post") return
  event.preventDefault()
  if (form.ariaBusy) return
  form.ariaBusy = "true"
  clearRefusal(form)
  try {
    if (await send(form, event.submitter)) return
  } catch {
    showRefusal(form, "The server did not answer. Submit the form again: if it has already taken effect, it does not do so twice.")
  }
  form.ariaBusy = null
})

// A navigation that the reader stops must not leave the form blocked.
window.navigation?.addEventListener("navigateerror", () => {
  for (const form of document.forms) form.ariaBusy = null
})

main.addEventListener("resumed", event => showRefusal(event.target, "Your session had ended, so this form was not submitted. Submit it again."))

// A page from the browser's memory has used keys and gets no live updates.
addEventListener("pageshow", event => { if (event.persisted) location.reload() })
