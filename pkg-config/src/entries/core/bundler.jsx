// For bundlers. See ../bundler.jsx for the reason of the file extension.
export * from './browser.js';
