import"./chunk-EFLX6REC.js";
