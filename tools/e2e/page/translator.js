// Imitates a browser's translator, which replaces each text node with two nested <font> elements. The words stay the same, so
// that tests can read them. The script throws if the page changes a replaced node, because a user would not see that change.
addEventListener("DOMContentLoaded", () => {
  if (!document.querySelector('script[src^="/assets/"], script[src$="/embed.js"]')) return; // another site's page
  const stale = new MutationObserver(([{ target }]) => {
    throw new Error(`a translated page would not show the new text "${target.data}"`);
  });
  const translate = (root) => {
    const nodes = root.nodeType === Node.TEXT_NODE ? [root] : [];
    for (const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT); walker.nextNode(); ) nodes.push(walker.currentNode);
    for (const node of nodes) {
      const parent = node.parentElement;
      if (!parent?.translate || node.data.trim() === "" || parent.closest("font, script, style, noscript, select, textarea, svg")) continue;
      const font = document.createElement("font");
      font.appendChild(document.createElement("font")).textContent = node.data;
      node.replaceWith(font);
      stale.observe(node, { characterData: true });
    }
  };
  translate(document.body);
  new MutationObserver((changes) => changes.forEach(({ addedNodes }) => addedNodes.forEach(translate))).observe(document.body, { childList: true, subtree: true });
});
