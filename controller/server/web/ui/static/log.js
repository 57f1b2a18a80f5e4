// The log works without this. It loads folds on demand, and updates a running log in place.
"use strict"

if (document.getElementById("log")) {
  const log = document.getElementById("log")
  const clock = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23" })
  const rowsOf = fold => fold.querySelector(":scope > .log-rows")
  const following = () => document.getElementById("follow")?.ariaPressed === "true"

  // The server has escaped all texts.
  function parse(html) {
    const template = document.createElement("template")
    template.innerHTML = html
    return template.content
  }

  // Open folds load their output when they come near the screen.
  const nearby = new IntersectionObserver(entries => {
    for (const { target, isIntersecting } of entries) {
      if (isIntersecting && target.closest("details").open) load(target)
    }
  }, { rootMargin: "200px" })

  function prepare(root) {
    for (const time of root.querySelectorAll("time[data-time]")) {
      const at = new Date(time.dataset.time)
      time.textContent = clock.format(at)
      time.title = at.toString()
      delete time.dataset.time
    }
    for (const link of root.querySelectorAll("a.deferred")) nearby.observe(link)
  }

  async function fetchRows(fold, address) {
    const url = new URL(address)
    url.searchParams.set("only", "1")
    const answer = await fetch(url, { headers: { "Volant-Part": "main" } })
    if (!answer.ok) throw new Error(`status ${answer.status}`)
    return rowsOf(parse(await answer.text()).getElementById(fold.id))
  }

  // merge adds and updates rows, and keeps those that the reader has loaded or expanded.
  function merge(rows, fresh, position) {
    for (const row of fresh.querySelectorAll(".log-row")) {
      const old = document.getElementById(row.id)
      if (!old) rows.insertBefore(row, position)
      else if (!("expanded" in old.dataset)) old.replaceWith(row)
    }
  }

  async function load(link) {
    if (link.ariaBusy || !link.isConnected) return
    link.ariaBusy = "true"
    nearby.unobserve(link)
    const fold = link.closest("details"), rows = rowsOf(fold)
    try {
      const fresh = await fetchRows(fold, link.href)
      if (!link.isConnected) return
      const place = link.parentElement
      if (link.matches(".expand")) {
        const row = link.closest(".log-row")
        row.replaceWith(fresh.querySelector("#" + row.id))
      } else if (link.matches(".later")) {
        merge(rows, fresh, place)
        place.replaceWith(fresh.querySelector(".later")?.parentElement ?? "")
      } else {
        rows.replaceWith(fresh)
      }
      if (!link.matches(".deferred")) fold.dataset.extended = ""
      prepare(fold)
      if (following()) scrollToEnd()
    } catch (error) {
      link.ariaBusy = null
      link.textContent = `Loading failed (${error.message}). Try again`
    }
  }

  function updateRows(fold, fresh) {
    const rows = rowsOf(fold), deferred = fresh.querySelector("a.deferred")
    const apply = loaded => {
      const rows = rowsOf(fold)
      if (!("extended" in fold.dataset)) return rows.replaceWith(loaded)
      const later = rows.querySelector(".later")?.parentElement ?? null
      merge(rows, loaded, later)
      if (!later) rows.append(loaded.querySelector(".later")?.parentElement ?? "")
    }
    if (!deferred || !fold.open || !rows.querySelector(".log-row")) return deferred ? rows.replaceWith(fresh) : apply(fresh)
    fetchRows(fold, new URL(deferred.getAttribute("href"), location.href))
      .then(loaded => { apply(loaded); prepare(fold) }, () => { delete fold.dataset.lines }) // the next update tries again
  }

  // update changes only the folds that differ, so the others keep their state and position.
  function update(parent, fresh) {
    const folds = [...fresh.querySelectorAll(":scope > [id]")], ids = new Set(folds.map(f => f.id))
    for (const old of parent.querySelectorAll(":scope > [id]")) if (!ids.has(old.id)) old.remove()
    let next = null
    for (const fold of folds.reverse()) {
      const old = document.getElementById(fold.id)
      if (!old) {
        next = parent.insertBefore(fold, next)
        continue
      }
      next = old
      if (!fold.matches("details")) continue
      const counts = f => f.firstElementChild.querySelector(".log-counts")?.textContent
      if (old.dataset.lines !== fold.dataset.lines || counts(old) !== counts(fold)) {
        old.dataset.lines = fold.dataset.lines
        old.firstElementChild.replaceChildren(...fold.firstElementChild.childNodes)
        if (fold.open && !("toggled" in old.dataset)) old.open = true
        updateRows(old, rowsOf(fold))
      }
      update(old, fold)
    }
  }

  function setAddress(parameters, hash = "") {
    const url = new URL(location.href)
    for (const name of ["at", "skip", "from", "follow"]) url.searchParams.delete(name)
    for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value)
    url.hash = hash
    history.replaceState(null, "", url)
  }

  let position = 0
  function scrollToEnd() {
    scrollTo(0, document.scrollingElement.scrollHeight)
    position = scrollY
  }

  function follow(on) {
    document.getElementById("follow").ariaPressed = String(on)
    setAddress(on ? { follow: 1 } : { from: log.dataset.from })
    if (on) scrollToEnd()
  }

  document.getElementById("main").addEventListener("refresh", event => {
    event.preventDefault()
    const page = parse(event.detail), fresh = page.getElementById("log"), stick = following()
    if (!fresh) return // an outage; the log stays as it is
    const anchor = scrollY > 0 && [...log.querySelectorAll("summary, .log-task[open]")].find(e => e.getBoundingClientRect().top >= 0)
    const top = anchor && anchor.getBoundingClientRect().top
    for (const id of ["run-head", "log-notes", "log-next"]) document.getElementById(id).replaceWith(page.getElementById(id))
    if (!page.getElementById("follow")) document.getElementById("follow")?.remove()
    log.dataset.from = fresh.dataset.from
    update(log, fresh)
    localTimes(document.getElementById("run-head"))
    prepare(log)
    if (stick) scrollToEnd()
    else if (anchor && anchor.isConnected) scrollBy(0, anchor.getBoundingClientRect().top - top)
  })

  log.addEventListener("click", event => {
    const link = event.target.closest("a"), summary = event.target.closest("summary")
    if (summary) summary.parentElement.dataset.toggled = ""
    if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return
    if (link.matches(".deferred, .expand, .later, .earlier")) {
      event.preventDefault()
      load(link)
    } else if (link.matches(".n")) {
      event.preventDefault()
      if (following()) follow(false)
      setAddress({ at: link.hash.slice(1) }, link.hash)
      log.querySelector(".linked")?.classList.remove("linked")
      document.getElementById(link.hash.slice(1)).classList.add("linked")
    }
  })
  log.addEventListener("toggle", event => {
    const link = event.target.open && "toggled" in event.target.dataset && rowsOf(event.target).querySelector("a.deferred")
    if (link) load(link)
  }, true)

  document.getElementById("follow")?.addEventListener("click", event => {
    event.preventDefault()
    follow(!following())
  })
  addEventListener("scroll", () => {
    const atEnd = scrollY + innerHeight >= document.scrollingElement.scrollHeight - 40
    if (following() && scrollY < position && !atEnd) follow(false)
    position = scrollY
  }, { passive: true })
  document.querySelector("#log-tools select").addEventListener("change", event => event.target.form.requestSubmit())

  // A link may name a line only in its fragment, which the server does not see.
  function reveal() {
    const id = location.hash.slice(1), target = document.getElementById(id)
    if (target && log.contains(target)) {
      for (let fold = target.closest("details"); fold; fold = fold.parentElement.closest("details")) fold.open = true
      target.scrollIntoView()
    } else if (/^(t|play|recap|start|error)\d+(r\d+)?(-|$)/.test(id) && new URLSearchParams(location.search).get("at") !== id) {
      location.replace(`?at=${encodeURIComponent(id)}#${id}`)
    }
  }
  addEventListener("hashchange", reveal)
  prepare(log)
  if (following()) scrollToEnd()
  else reveal()
}
