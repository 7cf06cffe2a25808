import{a}from"./chunk-ALEESCAO.js";import"./chunk-YTPWOQ25.js";import"./chunk-PIMNBIZK.js";export{a as notificationsOf};
