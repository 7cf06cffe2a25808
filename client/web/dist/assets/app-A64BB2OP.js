import"./chunk-QSZSMYP4.js";
