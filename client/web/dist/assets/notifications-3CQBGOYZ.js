import{a}from"./chunk-OWGHNUNW.js";import"./chunk-WDHWOEGG.js";import"./chunk-QSZSMYP4.js";export{a as notificationsOf};
