import"./chunk-MAAPPDHM.js";
