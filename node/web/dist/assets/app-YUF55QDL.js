import"./chunk-YQZJV3KV.js";
