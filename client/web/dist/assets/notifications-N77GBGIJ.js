import{a}from"./chunk-7E723TKM.js";import"./chunk-DNV6JSAJ.js";import"./chunk-KFI22FOS.js";export{a as notificationsOf};
