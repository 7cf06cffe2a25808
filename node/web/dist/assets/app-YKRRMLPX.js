import"./chunk-MKISYEJR.js";
