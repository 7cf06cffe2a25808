import"./chunk-YI6TCKRN.js";
