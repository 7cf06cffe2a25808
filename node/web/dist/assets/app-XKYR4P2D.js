import"./chunk-DJ7IKV6X.js";
