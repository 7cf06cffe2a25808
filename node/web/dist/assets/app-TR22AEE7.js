import"./chunk-ZIOM5IH5.js";
