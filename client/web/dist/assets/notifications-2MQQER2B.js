import{a}from"./chunk-PVOWNZO3.js";import"./chunk-NV4PO42A.js";import"./chunk-CDUUE3VP.js";export{a as notificationsOf};
