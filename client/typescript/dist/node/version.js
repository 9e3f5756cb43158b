exports.VERSION = "0.7.0";
