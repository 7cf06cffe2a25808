import"./chunk-U42HVZ4N.js";
