// Node loads this file before fetch.js to get the documented settings.
import { Agent, setGlobalDispatcher } from "undici";

setGlobalDispatcher(new Agent({ allowH2: false }));
