import"./chunk-YOWDQRZQ.js";
