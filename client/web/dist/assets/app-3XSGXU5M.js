import"./chunk-Z3WYXFVV.js";
