import{ja as r,ka as o}from"./chunk-DJ7IKV6X.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
