import"./chunk-YQNVKAGG.js";
