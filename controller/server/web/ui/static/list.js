// Conveniences of lists. The pages work without them.

// The checkbox in the header of the hosts selects those of the page.
document.addEventListener("change", e => {
  if (e.target.id !== "select-page") return
  for (const box of document.querySelectorAll("#hosts input[name=host]")) box.checked = e.target.checked
})

// A job's inventory is replaced once the server has listed it. The launch form keeps what was typed.
async function awaitInventory(delay) {
  const link = document.querySelector("#inventory a.pending")
  if (!link) return
  try {
    const answer = await fetch(link.href, { headers: { "Volant-Part": "main" }, cache: "no-store" })
    if (!answer.ok) return
    const fresh = new DOMParser().parseFromString(await answer.text(), "text/html").getElementById("inventory")
    const shown = document.getElementById("inventory")
    if (fresh && !fresh.querySelector("a.pending") && !shown.querySelector("input:focus, select:focus")) {
      shown.replaceWith(fresh)
      localTimes(fresh)
    }
  } catch { /* the server may be restarting */ }
  setTimeout(awaitInventory, delay, Math.min(2 * delay, 5000))
}
setTimeout(awaitInventory, 300, 500)
