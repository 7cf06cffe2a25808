import{a}from"./chunk-H5JZUNVO.js";import"./chunk-45GZNPWE.js";import"./chunk-EFLX6REC.js";export{a as notificationsOf};
