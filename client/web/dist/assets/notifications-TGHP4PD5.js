import{a}from"./chunk-SWNJUTXI.js";import"./chunk-BNJTH4O5.js";import"./chunk-LPXGYID4.js";export{a as notificationsOf};
