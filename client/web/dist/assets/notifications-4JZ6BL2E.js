import{a}from"./chunk-6SBB4XHT.js";import"./chunk-WFSUNRSQ.js";import"./chunk-O3EFNLNY.js";export{a as notificationsOf};
