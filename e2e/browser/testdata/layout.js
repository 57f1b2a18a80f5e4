// Returns the layout faults of the page, one per line: text outside the viewport, clipped text, and overlapping text.
(() => {
  const faults = new Set()
  const root = document.documentElement
  const describe = (e, text) => `${e.localName}${[...e.classList].map(c => "." + c).join("")} "${text.trim().slice(0, 50)}"`
  if (root.scrollWidth > root.clientWidth) faults.add(`the page is ${root.scrollWidth} pixels wide`)

  // The part of a line of text that is on screen, or null. Text may be hidden only by scrolling, or if a tooltip has it.
  function visiblePart(line, element, text) {
    let { left, right, top, bottom } = line
    for (let e = element; e !== document.body; e = e.parentElement) {
      const style = getComputedStyle(e)
      if (style.overflowX === "visible" || style.display === "inline" && !(e instanceof SVGSVGElement)) continue
      const box = e.getBoundingClientRect()
      const cutX = left < box.left - 1 || right > box.right + 1, cutY = top < box.top - 3 || bottom > box.bottom + 3
      const hides = overflow => overflow === "hidden" || overflow === "clip"
      if ((cutX && hides(style.overflowX) || cutY && hides(style.overflowY)) && !element.closest("[title]")?.title.includes(text.trim())) {
        faults.add(`clipped: ${describe(element, text)}`)
      }
      left = Math.max(left, box.left), right = Math.min(right, box.right)
      top = Math.max(top, box.top), bottom = Math.min(bottom, box.bottom)
      if (left >= right || top >= bottom) return null
    }
    if (left < -1 || right > root.clientWidth + 1) faults.add(`outside the viewport: ${describe(element, text)}`)
    return { left, right, top, bottom }
  }

  const lines = []
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)
  for (let node; (node = walker.nextNode());) {
    const element = node.parentElement
    if (!node.data.trim() || !element.checkVisibility({ visibilityProperty: true })) continue
    if (element.closest(".unseen, .skip, select, textarea")) continue
    const range = document.createRange()
    range.setStart(node, node.data.search(/\S/)) // spaces may hang over the end of a line
    range.setEnd(node, node.data.trimEnd().length)
    for (const line of range.getClientRects()) {
      const part = line.width > 0 && visiblePart(line, element, node.data)
      if (part) lines.push({ ...part, node })
    }
  }

  lines.sort((a, b) => a.top - b.top)
  lines.forEach((a, i) => {
    for (let j = i + 1; j < lines.length && lines[j].top < a.bottom - 4; j++) {
      const b = lines[j]
      if (a.node !== b.node && Math.min(a.right, b.right) - Math.max(a.left, b.left) > 2) {
        faults.add(`overlap: ${describe(a.node.parentElement, a.node.data)} and ${describe(b.node.parentElement, b.node.data)}`)
      }
    }
  })

  const canvas = document.createElement("canvas").getContext("2d")
  for (const input of document.querySelectorAll("input[placeholder]")) {
    if (!input.checkVisibility() || input.value) continue
    const style = getComputedStyle(input)
    canvas.font = `${style.fontSize} ${style.fontFamily}`
    if (canvas.measureText(input.placeholder).width > input.clientWidth - parseFloat(style.paddingLeft) - parseFloat(style.paddingRight)) {
      faults.add(`clipped hint: ${describe(input, input.placeholder)}`)
    }
  }

  for (const e of document.querySelectorAll("input:not([type=hidden]), select, textarea, button")) {
    if (!e.labels?.length && !e.ariaLabel && !e.textContent.trim()) faults.add(`field without a name: ${e.outerHTML}`)
  }
  const headings = document.querySelectorAll("h1").length
  if (headings !== 1) faults.add(`${headings} main headings`)
  const dark = getComputedStyle(document.body).backgroundColor === "rgb(21, 23, 26)"
  if (dark !== matchMedia("(prefers-color-scheme: dark)").matches) faults.add("the background does not follow the color scheme")
  return [...faults].join("\n")
})()
