import"./chunk-43ZOUM43.js";
