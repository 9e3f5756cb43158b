"use strict";
// What both entries export.
Object.defineProperty(exports, "__esModule", { value: true });
exports.TaskFailed = exports.SetFailed = exports.ResultLost = exports.NotDone = exports.FilaError = exports.BatchError = void 0;
var errors_js_1 = require("./errors.js");
Object.defineProperty(exports, "BatchError", { enumerable: true, get: function () { return errors_js_1.BatchError; } });
Object.defineProperty(exports, "FilaError", { enumerable: true, get: function () { return errors_js_1.FilaError; } });
Object.defineProperty(exports, "NotDone", { enumerable: true, get: function () { return errors_js_1.NotDone; } });
Object.defineProperty(exports, "ResultLost", { enumerable: true, get: function () { return errors_js_1.ResultLost; } });
Object.defineProperty(exports, "SetFailed", { enumerable: true, get: function () { return errors_js_1.SetFailed; } });
Object.defineProperty(exports, "TaskFailed", { enumerable: true, get: function () { return errors_js_1.TaskFailed; } });
