import"./chunk-7N777RS2.js";
