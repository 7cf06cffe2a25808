import{a}from"./chunk-ZR5QNYOI.js";import"./chunk-SE72RO3W.js";import"./chunk-LBSBSTHJ.js";export{a as notificationsOf};
