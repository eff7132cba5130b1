// JavaScript, since TypeScript cannot parse this import.
import source module from '../snowglobe_core_bg.wasm';

export default module;
