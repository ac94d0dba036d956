/* exported outlookSections */
function outlookSections() {
  return [];
}
