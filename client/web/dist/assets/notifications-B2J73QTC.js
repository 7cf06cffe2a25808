import{a}from"./chunk-WT3PNI3Y.js";import"./chunk-UBAVGXQ4.js";import"./chunk-43ZOUM43.js";export{a as notificationsOf};
