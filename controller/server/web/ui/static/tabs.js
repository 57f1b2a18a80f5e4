// Tabs within a page. The fragment of the address selects the panel that contains its element, so
// every link to a section works. Without scripts, all panels are shown.

let selected = ""

function showPanel() {
  const panels = [...main.querySelectorAll(".panel")]
  const current = panels.find(panel => panel.id === selected) || panels[0]
  for (const panel of panels) panel.classList.toggle("current", panel === current)
  for (const tab of main.querySelectorAll("[data-panels] a")) tab.ariaCurrent = tab.hash === "#" + current.id ? "page" : null
}

function followFragment() {
  const target = document.getElementById(location.hash.slice(1)), panel = target?.closest(".panel")
  if (panel || !location.hash) selected = panel?.id
  showPanel()
  if (!panel || panel === target) return
  const fold = target.matches("details") ? target : target.querySelector(":scope > details")
  if (fold) fold.open = true
  target.scrollIntoView()
}

addEventListener("hashchange", followFragment)
main.addEventListener("refreshed", showPanel)
main.addEventListener("reveal", event => {
  selected = event.detail.id
  showPanel()
})
followFragment()
