import{oa as r,pa as o}from"./chunk-SQDEAAU6.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
