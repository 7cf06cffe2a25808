import"./chunk-YBDBZCE7.js";
