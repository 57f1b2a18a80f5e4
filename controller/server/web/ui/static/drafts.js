// Keeps what the reader has typed or ticked in this tab, across a reload, Back, a login and the pages of a list.
// Passwords and fields with autocomplete="off" are secrets, and are never stored.

const prefix = `draft ${main.dataset.user} ${location.pathname} `
const nameOf = form => prefix + form.closest("[id]").getAttribute("id") + " " + targetOf(form)
const postedForms = () => main.dataset.user ? [...document.forms].filter(form => form.getAttribute("method") === "post") : []
const fieldsOf = form => [...form.elements].filter(e => e.name && e.matches("input, select, textarea") &&
  !e.matches("[type=hidden], [type=password], [autocomplete=off], [readonly]"))
const keyOf = field => JSON.stringify(tickable(field) ? [field.name, field.value] : [field.name])

// A draft has the edited fields, each with its initial and its current value.
const drafts = new Map()

function store(form, draft) {
  drafts.set(nameOf(form), draft)
  try {
    sessionStorage.setItem(nameOf(form), JSON.stringify(draft))
  } catch { /* the browser has no room, or allows no storage */ }
}

function save(form, state) {
  const fields = drafts.get(nameOf(form))?.fields || {}
  for (const field of fieldsOf(form)) {
    if (currentValue(field) === initialValue(field)) delete fields[keyOf(field)]
    else fields[keyOf(field)] = [initialValue(field), currentValue(field)]
  }
  store(form, { fields, state })
  countSelection(form)
}

// A field whose initial value has changed belongs to another request, such as the rerun of another run.
function restore(form) {
  const fields = drafts.get(nameOf(form))?.fields || {}
  for (const field of fieldsOf(form)) {
    const [initial, value] = fields[keyOf(field)] || []
    if (initial !== initialValue(field) || value === currentValue(field)) continue
    field[tickable(field) ? "checked" : "value"] = value // a choice that no longer exists leaves a select empty
    if (field.options && field.selectedIndex < 0) field.required = true
    field.closest("details")?.setAttribute("open", "")
    field.dispatchEvent(new Event("restored", { bubbles: true }))
  }
  countSelection(form)
}

// A link from another page starts with empty forms, and so does the page that follows a submission.
function applies(draft) {
  const how = performance.getEntriesByType("navigation")[0]?.type
  if (how === "back_forward" || draft.state === "postponed") return true
  const from = URL.parse(document.referrer)?.pathname
  return draft.state !== "accepted" && (how === "reload" || from === location.pathname || Boolean(from?.endsWith("/login")))
}

function load() {
  try {
    for (const name of Object.keys(sessionStorage).filter(name => name.startsWith(prefix))) {
      const draft = JSON.parse(sessionStorage.getItem(name))
      if (applies(draft)) drafts.set(name, draft)
      else sessionStorage.removeItem(name)
    }
  } catch { /* the browser allows no storage */ }
  for (const form of postedForms()) {
    const draft = drafts.get(nameOf(form))
    if (!draft) continue
    restore(form)
    save(form)
    if (draft.state !== "postponed") continue
    // Until the page has loaded, the browser scrolls to the fragment of the address.
    addEventListener("load", () => setTimeout(() => form.dispatchEvent(new Event("resumed", { bubbles: true }))))
  }
}

// In a form with data-selection, the boxes with that name stay ticked on the other pages of the list.
function tickedElsewhere(form) {
  if (!form.dataset.selection) return []
  const here = new Set(fieldsOf(form).map(keyOf))
  return Object.keys(drafts.get(nameOf(form))?.fields || {}).filter(key => !here.has(key)).map(key => JSON.parse(key))
    .filter(([name]) => name === form.dataset.selection)
}

function countSelection(form) {
  if (!form.dataset.selection) return
  const elsewhere = tickedElsewhere(form).length, all = elsewhere + fieldsOf(form).filter(field => field.checked).length
  const count = document.getElementById("selected")
  count.hidden = all === 0
  count.firstElementChild.textContent = `${all} selected` + (elsewhere ? `, ${elsewhere} of them not on this page` : "")
}

document.addEventListener("formdata", event => {
  for (const [name, value] of tickedElsewhere(event.target)) event.formData.append(name, value)
}, true)
document.addEventListener("reset", event => {
  store(event.target, { fields: {} })
  setTimeout(countSelection, 0, event.target) // the fields are reset after this event
})

// The listeners are on the window, so that they run after those that change other fields.
for (const type of ["input", "change"]) {
  addEventListener(type, event => { if (postedForms().includes(event.target.form)) save(event.target.form) })
}
for (const state of ["accepted", "postponed"]) {
  main.addEventListener(state, event => {
    if (!main.dataset.user) return
    save(event.target, state)
    if (event.target.getAttribute("action")?.endsWith("/logout")) sessionStorage.clear()
  })
}

main.addEventListener("refreshed", () => postedForms().forEach(restore))
addEventListener("DOMContentLoaded", load)
