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

// What a reader opened stays open, and the element with the focus keeps it.
async function refresh() {
  const answer = await fetch(location.href, { headers: { "Volant-Part": "main" }, cache: "no-store" })
  if (answer.status === 401) location.reload()
  if (answer.redirected) location.replace(answer.url) // what was waited for has begun
  if (!answer.ok && !answer.headers.has("Volant-Outage") || answer.redirected) return
  const text = await answer.text()
  if (!main.dispatchEvent(new CustomEvent("refresh", { detail: text, cancelable: true }))) return // the page has updated itself
  const open = new Set([...main.querySelectorAll("details[open][id]")].map(d => d.id))
  const focus = document.activeElement && main.contains(document.activeElement) ? document.activeElement.id : ""
  if (document.activeElement && document.activeElement.matches("main input, main select, main textarea")) return
  if (main.querySelector("#selection input:checked")) return // selected hosts stay where they are
  main.innerHTML = text // made by the server as this page was, with all texts escaped
  for (const d of main.querySelectorAll("details[id]")) if (open.has(d.id)) d.open = true
  if (focus) document.getElementById(focus)?.focus()
  localTimes(main)
}

// Events tell that the page has changed. Where none arrive, since a proxy holds them back, the page asks.
function live(address) {
  const begun = Date.now()
  let version = main.dataset.version, over = false, busy = false, pending = null, heard = 0
  async function changed(news) {
    if (String(news.version) === version && !news.ended) return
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
      try { await changed(await (await fetch(address + "?poll&version=" + version)).json()) } catch { /* the next time */ }
    }
    if (!over) setTimeout(ask, 3000)
  }, 3000)
  addEventListener("pagehide", () => events.close())
}

localTimes(document)
document.addEventListener("mousemove", nameCells, { passive: true })
document.addEventListener("keydown", e => {
  if (e.key === "/" && !e.target.matches("input, textarea, select") && !e.ctrlKey && !e.metaKey) {
    e.preventDefault()
    document.querySelector("header input[name=q]")?.focus()
  }
})
// The button that runs a job says whether a limit applies.
document.addEventListener("input", e => {
  const run = e.target.name === "limit" && e.target.form.querySelector("button[value=run]")
  if (run) run.textContent = e.target.value.trim() ? "Run on these hosts" : "Run"
})
document.addEventListener("change", e => { if (e.target.matches(".filter[method=get] select, .filter:not([method]) select")) e.target.form.requestSubmit() })
if (main.dataset.live) live(main.dataset.live)
