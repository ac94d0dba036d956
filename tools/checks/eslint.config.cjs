// The scripts of the HTML reports run in a browser; all others run in Node.js.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [
  js.configs.recommended,
  { files: ["**/reports/**/*.js"], languageOptions: { sourceType: "script", globals: globals.browser } },
  { ignores: ["**/reports/**"], languageOptions: { globals: globals.node } },
];
