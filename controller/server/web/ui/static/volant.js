// Pages work without this. It shows times in the reader's zone, names the hosts behind a cell, and keeps a page up to date.
"use strict"

const main = document.getElementById("main")

// Creating a formatter costs far more than using one, and toLocaleString creates one for each call.
const month = new Intl.DateTimeFormat("en-US", { month: "short" })
const clock = new Intl.DateTimeFormat("en-US", { hour: "2-digit", minute: "2-digit", hourCycle: "h23" })
const fullTime = new Intl.DateTimeFormat(undefined, { dateStyle: "full", timeStyle: "long" })

function localTimes(root) {
  const year = new Date().getFullYear()
  for (const t of root.querySelectorAll("time[datetime]")) {
    const at = new Date(t.dateTime)
    if (isNaN(at)) continue
    // The same format as the times that the server writes, for example in charts.
    t.textContent = `${at.getDate()} ${month.format(at)} ${at.getFullYear() === year ? clock.format(at) : at.getFullYear()}`
    t.title = fullTime.format(at)
  }
}

// The names of hosts under the pointer.
function nameCells(event) {
  const grid = event.target.closest && event.target.closest(".grid[data-hosts]")
  let tip = document.querySelector(".tip")
  const cells = event.target.closest && event.target.closest("svg.cells")
  if (!grid || !cells) {
    if (tip) tip.remove()
    return
  }
  grid.names ||= JSON.parse(grid.dataset.hosts)
  const box = cells.getBoundingClientRect()
  const name = grid.names[Math.floor((event.clientX - box.left) / box.width * grid.names.length)]
  if (!name) {
    if (tip) tip.remove()
    return
  }
  if (!tip) {
    tip = document.createElement("div")
    tip.className = "tip"
  }
  tip.textContent = name
  grid.append(tip)
  const frame = grid.getBoundingClientRect()
  tip.style.left = Math.min(event.clientX - frame.left + 12, frame.width - tip.offsetWidth - 4) + "px"
  tip.style.top = event.clientY - frame.top + 14 + "px"
}

// The value that a field has now, and the one that the server gave it.
const tickable = field => field.matches("[type=checkbox], [type=radio]")
const currentValue = field => tickable(field) ? field.checked : field.value
function initialValue(field) {
  if (field.options) return ([...field.options].find(o => o.defaultSelected) || field.options[0])?.value ?? ""
  return tickable(field) ? field.defaultChecked : field.defaultValue
}

// A form that the reader is using stays as it is, including the hidden fields that say what was reviewed.
// Fields and buttons that must stay up to date are outside the element, and name it with the attribute form.
function inUse(form) {
  return form.contains(document.activeElement) || form.ariaBusy || form.querySelector(".refusal") ||
    [...form.querySelectorAll("input, select, textarea")].some(field => currentValue(field) !== initialValue(field))
}

function mergeNode(shown, fresh) {
  if (shown.isEqualNode(fresh) || shown.nodeName === "FORM" && inUse(shown)) return
  if (shown.nodeName === "INPUT" && shown.name === "submission") return // a retry after a lost answer needs the same key
  if (!shown.attributes) {
    shown.nodeValue = fresh.nodeValue
    return
  }
  for (const name of new Set([...shown.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name)
    if (name === "open" || value === shown.getAttribute(name)) continue
    if (value === null) shown.removeAttribute(name)
    else shown.setAttribute(name, value)
  }
  mergeChildren(shown, fresh)
}

// What a form acts on. The forms of a list of hosts have the same action.
const targetOf = form => form.getAttribute("action") + " " + (form.querySelector("[type=hidden][name=host]")?.value ?? "")

// Nodes that are still there are kept, and with them the focus, typed text and what the reader opened.
function mergeChildren(shown, fresh) {
  const formKey = form => form ? targetOf(form) : ""
  const key = n => !n.attributes ? n.nodeName : n.nodeName + " " +
    (n.getAttribute("id") || n.getAttribute("href") || n.getAttribute("name") || formKey(n.nodeName === "FORM" ? n : n.querySelector("form")))
  const unused = new Map()
  for (const n of [...shown.childNodes].reverse()) (unused.get(key(n)) || unused.set(key(n), []).get(key(n))).push(n)
  const nodes = [...fresh.childNodes].map(n => {
    const kept = unused.get(key(n))?.pop()
    if (kept) mergeNode(kept, n)
    return kept || n
  })
  for (const n of [...unused.values()].flat()) n.remove()
  let at = shown.firstChild
  for (const n of nodes) {
    while (at !== n && n.contains(document.activeElement)) { // moving it would take the focus, so the others move
      at = at.nextSibling
      at.previousSibling.remove()
    }
    if (at === n) at = n.nextSibling
    else shown.insertBefore(n, at)
  }
}

async function refresh() {
  const answer = await fetch(location.href, { headers: { "Volant-Part": "main" }, cache: "no-store" })
  if (answer.status === 401) location.reload()
  if (answer.redirected) location.replace(answer.url) // what was waited for has begun
  if (!answer.ok && !answer.headers.has("Volant-Outage") || answer.redirected) return
  const approvals = answer.headers.get("Volant-Approvals"), link = document.getElementById("approvals")
  if (approvals && link) {
    link.firstChild.textContent = approvals
    link.hidden = approvals === "0"
  }
  const text = await answer.text()
  if (!main.dispatchEvent(new CustomEvent("refresh", { detail: text, cancelable: true }))) return // the page has updated itself
  const fresh = document.createElement("div")
  fresh.innerHTML = text // made by the server as this page was, with all texts escaped
  localTimes(fresh)
  // The panel stays visible during the merge, or its fields would lose the focus.
  const current = main.querySelector(".panel.current")?.id
  for (const panel of fresh.querySelectorAll(".panel")) panel.classList.toggle("current", panel.id === current)
  mergeChildren(main, fresh)
  main.dispatchEvent(new Event("refreshed"))
  for (const grid of main.querySelectorAll(".grid")) grid.names = null
}

// Events tell that the page has changed. Where none arrive, since a proxy holds them back, the page asks.
function live(address) {
  const begun = Date.now()
  let version = main.dataset.version, over = false, busy = false, pending = null, heard = 0
  async function changed(news) {
    if (String(news.version) === version && !news.ended && !news.progress) return
    if (busy) { // the refresh in progress may be older than this change
      pending = news
      return
    }
    pending = null
    version = String(news.version)
    over = Boolean(news.ended)
    busy = true
    try { await refresh() } finally { busy = false }
    if (over) events.close()
    else if (pending) await changed(pending)
  }
  const events = new EventSource(address + "?version=" + version)
  events.addEventListener("here", () => { heard = Date.now() })
  events.addEventListener("change", e => { heard = Date.now(); changed(JSON.parse(e.data)) })
  setTimeout(async function ask() {
    const silent = heard ? Date.now() - heard > 40000 : Date.now() - begun > 4000
    if (silent && !over) {
      events.close()
      try {
        const answer = await fetch(address + "?poll&version=" + version)
        await changed(answer.status === 404 ? { ended: true } : await answer.json())
      } catch { /* the next time */ }
    }
    // The progress of a run causes no event on Fleet.
    if (!busy && !document.hidden && main.querySelector(".current [data-progress]")) {
      await changed({ version, progress: true }).catch(() => { /* the next time */ })
    }
    if (!over) setTimeout(ask, 3000)
  }, 3000)
  addEventListener("pagehide", () => events.close())
}

// The server reads the dates of forms in the reader's zone.
document.cookie = `volant_zone=${encodeURIComponent(clock.resolvedOptions().timeZone)}; path=/; max-age=31536000; samesite=lax`
localTimes(document)
document.addEventListener("mousemove", nameCells, { passive: true })
document.addEventListener("keydown", e => {
  if (e.key === "/" && !e.target.matches("input, textarea, select") && !e.ctrlKey && !e.metaKey) {
    e.preventDefault()
    document.querySelector("header input[name=q]")?.focus()
  }
})
// The button that runs a job says whether a limit applies.
for (const type of ["input", "restored"]) {
  document.addEventListener(type, e => {
    const run = e.target.name === "limit" && e.target.form.querySelector("button[value=run]")
    if (run) run.textContent = e.target.value.trim() ? "Run on these hosts" : "Run"
  })
}
document.addEventListener("change", e => { if (e.target.matches(".filter[method=get] select, .filter:not([method]) select")) e.target.form.requestSubmit() })
if (main.dataset.live) live(main.dataset.live)
